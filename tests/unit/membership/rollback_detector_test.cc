// RollbackDetector: counts of claims, on disk and remembered from other nodes.
#include "membership/store/rollback_detector.h"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/testing/manual_scheduler.h>
#include <dht/testing/simulated_disk.h>

#include "../map/maps.h"

namespace dht::testing {

namespace {

using namespace std::chrono_literals;
using cluster::ClaimCounts;
using cluster::decode_claims;
using cluster::RollbackDetector;

constexpr Duration kSyncTime = 10ms;

/// The message with which decode_claims refuses the bytes; empty if it accepts them.
std::string refusal_of(std::string_view bytes) {
  try {
    decode_claims(bytes);
  } catch (const std::system_error& error) {
    CHECK(error.code() == Errc::corrupt);
    return error.what();
  }
  return {};
}

/// The detector of one node. Each sync of its disk takes `kSyncTime`.
struct GuardBench {
  GuardBench() { start(); }
  void start() {
    storage = disk.open(scheduler, {.sync_min = kSyncTime, .sync_max = kSyncTime});
    guard.emplace(storage.get(), scheduler);
  }
  /// The process crashes, and the next one uses the same disk.
  void crash() {
    disk.crash();
    guard.reset();
    start();
  }
  void claim() {
    guard->claim([this](std::uint64_t claims) {
      told.push_back(claims);
      CHECK(on_disk().own >= claims);
    });
  }
  ClaimCounts on_disk() const { return decode_claims(disk.synced_state(kClaimsRecord)); }

  ManualScheduler scheduler;
  SimulatedDisk disk{1};
  std::unique_ptr<Storage> storage;
  std::vector<std::uint64_t> told;
  std::optional<RollbackDetector> guard;  ///< last, so that it is destroyed before its storage
};

}  // namespace

TEST_CASE_FIXTURE(GuardBench, "one further claim of another node costs no sync of its own") {
  guard->remember(NodeId{2}, 5);
  scheduler.run_for(1s);
  guard->remember(NodeId{2}, 6);
  scheduler.run_for(1s);
  CHECK(on_disk().of(NodeId{2}) == 5);
  SUBCASE("the own claim stores it") { claim(); }
  SUBCASE("so does a wait") {
    guard->when_durable([] {});
  }
  scheduler.run_for(1s);
  CHECK(on_disk().of(NodeId{2}) == 6);
}

TEST_CASE("claims are decoded as they were encoded, and no bytes mean no claims") {
  for (const ClaimCounts& claims :
       {ClaimCounts{}, ClaimCounts{.own = 9}, ClaimCounts{.own = 1, .remembered = {{{2}, 3}, {{4}, ~0ULL}}}}) {
    const ClaimCounts read = decode_claims(encode(claims));
    CHECK(read.own == claims.own);
    CHECK(read.remembered == claims.remembered);
  }
  CHECK(decode_claims("").own == 0);
  CHECK(decode_claims("").remembered.empty());
}

TEST_CASE("a directory that has moved lacks the later claims of its original, however far it counts") {
  GuardBench bench;
  bench.claim();
  const wire::ClaimGap gap = bench.guard->restore_gaps({}, true, 5).back();
  bench.claim();
  const std::uint64_t claims = bench.guard->claims();
  CHECK_FALSE(bench.guard->lacks(1));
  CHECK(bench.guard->lacks(2));
  CHECK_FALSE(bench.guard->lacks(claims));
  CHECK(cluster::is_of_other_copy(2, claims, gap));
  CHECK(cluster::is_of_other_copy(claims, 1'000'000'000, {}));
  CHECK_FALSE(cluster::is_of_other_copy(claims, 1, gap));  // a delayed message of the same process
}

TEST_CASE("a gap does not cover the claims that an older release has made since") {
  GuardBench bench;
  bench.claim();
  bench.claim();
  CHECK(bench.guard->restore_gaps({{.after = 1, .end = 1000}}, false, 5).back().after == 2);
  CHECK_FALSE(bench.guard->lacks(2));
}

TEST_CASE("truncated claims and trailing bytes are refused") {
  const std::string whole = encode(ClaimCounts{.own = 5, .remembered = {{{2}, 3}, {{4}, 9}, {{7}, 1}}});
  REQUIRE(refusal_of(whole).empty());
  for (std::size_t length = 1; length < whole.size(); ++length) {
    CAPTURE(length);
    REQUIRE(refusal_of(whole.substr(0, length)).find("Nothing was changed") != std::string::npos);
  }
  CHECK_FALSE(refusal_of(whole + '\0').empty());
  const std::string count_beyond_the_end = std::string(8, '\0') + std::string(4, '\xff') + "rest";
  CHECK_FALSE(refusal_of(count_beyond_the_end).empty());
}

TEST_CASE("a claim is told after it is on disk, and each claim has its own number") {
  GuardBench bench;
  bench.claim();
  bench.claim();
  bench.claim();
  CHECK(bench.guard->claims() == 3);
  CHECK(bench.told.empty());
  bench.scheduler.run_for(kSyncTime);
  CHECK(bench.told == std::vector<std::uint64_t>{1});
  bench.scheduler.run_for(kSyncTime);
  CHECK(bench.told == std::vector<std::uint64_t>{1, 2, 3});
}

TEST_CASE("after a restart the count is at least the last claim that was told, and the other nodes' counts are kept") {
  GuardBench bench;
  bench.guard->remember({2}, 40);
  bench.claim();
  bench.scheduler.run_until_idle();
  REQUIRE(bench.told == std::vector<std::uint64_t>{1});
  bench.claim();  // not on disk before the crash, and so told to nobody
  bench.crash();
  CHECK(bench.guard->claims() >= 1);
  CHECK(bench.guard->remembered({2}) == 40);
  const std::uint64_t before = bench.guard->claims();
  bench.claim();
  bench.scheduler.run_until_idle();
  CHECK(bench.told == std::vector<std::uint64_t>{1, before + 1});
}

TEST_CASE("the remembered count of a node only grows, and is written when it has grown") {
  GuardBench bench;
  CHECK(bench.guard->remembered({2}) == 0);
  bench.guard->remember({2}, 0);
  bench.guard->remember({2}, 7);
  bench.guard->remember({2}, 5);
  bench.guard->remember({3}, 1);
  CHECK(bench.guard->remembered({2}) == 7);
  bool is_durable = false;
  bench.guard->when_durable([&] { is_durable = true; });
  CHECK_FALSE(is_durable);
  bench.scheduler.run_until_idle();
  CHECK(is_durable);
  CHECK(bench.on_disk().of({2}) == 7);
  CHECK(bench.on_disk().of({3}) == 1);
  bench.guard->remember({2}, 7);
  CHECK(bench.scheduler.timeline().is_idle());
}

TEST_CASE("keep_only forgets the counts of nodes that are not in the map") {
  GuardBench bench;
  for (const std::uint64_t node : {2u, 3u, 4u})
    bench.guard->remember({node}, 10 + node);
  bench.guard->keep_only(even_map(3, 1));
  CHECK(bench.guard->remembered({2}) == 12);
  CHECK(bench.guard->remembered({3}) == 13);
  CHECK(bench.guard->remembered({4}) == 0);
}

TEST_CASE("without durable storage a claim is told at once, and the count stays zero") {
  ManualScheduler scheduler;
  RollbackDetector guard(nullptr, scheduler);
  std::optional<std::uint64_t> told;
  guard.claim([&](std::uint64_t claims) { told = claims; });
  CHECK(told == 0);
  CHECK(guard.claims() == 0);
  guard.remember({2}, 7);
  CHECK(guard.remembered({2}) == 7);
}

}  // namespace dht::testing
