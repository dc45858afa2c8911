// A small change of a large value costs few bytes between the nodes.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <doctest/doctest.h>

#include <dht/collections.h>

#include "replica/partition_copy.h"
#include "support/accounts.h"

namespace scenario::transactions {
namespace {

constexpr std::size_t kLargeBytes = 200'000;
constexpr std::size_t kFewBytes = 3000;

/// `b` has a large string.
struct LargeValue : Accounts {
  explicit LargeValue(ClusterOptions options = {.durable = true}) : Accounts(with_three_copies(std::move(options))) {
    cluster.table(1).put(b, value);
    cluster.network().set_filter([this](const dht::Address&, const dht::Address& to, dht::Lane lane, dht::Frame frame) {
      if (lane != dht::Lane::control) bytes_to[to] += frame.size();
      return true;
    });
  }
  static ClusterOptions with_three_copies(ClusterOptions options) {
    options.node = {.partitions = kPartitions, .replicas = 3};
    return options;
  }

  std::size_t bytes_at(std::size_t node) { return bytes_to[cluster.address(node)]; }
  void check_copies() {
    cluster.run_for(3s);
    for (std::size_t node = 0; node < 3; ++node) {
      auto entries = cluster.disk(node).entries();
      CHECK((entries[{cluster.node(node).map()->table(), partition_of(b)}][b].value == value));
    }
  }

  std::string value = std::string(kLargeBytes, 'v');
  const dht::Edit append{dht::Edit::Kind::append, {"!"}};
  std::map<dht::Address, std::size_t> bytes_to;
};

TEST_CASE_FIXTURE(LargeValue, "a backup gets only the change of a large value") {
  value += "!";
  SUBCASE("an edit") { REQUIRE_FALSE(run(2, {append.on(b)}).error); }
  SUBCASE("an expiry") {
    value.pop_back();
    cluster.table(2).expire(b, 1h);
  }
  SUBCASE("a compare-and-set") {
    const dht::Version version = dht::version_of(cluster.table(1).get(b));
    cluster.table(1).put(b, value, {.precondition = Precondition::matches(version)});
  }
  SUBCASE("at the home of a transaction") { REQUIRE_FALSE(run(2, {append.on(b), Step::add(a, 1)}).error); }
  SUBCASE("in an intent") {
    REQUIRE_FALSE(run(2, {Step::add(a, 1), append.on(b), Step::add(key_beside(b, "x"), 1)}).error);
  }
  check_copies();
  CHECK(bytes_at(0) < kFewBytes);
  CHECK(bytes_at(2) < kFewBytes);
}

TEST_CASE_FIXTURE(LargeValue, "the next primary applies the patch in an intent") {
  break_frames(
      [](const dht::Address&, MessageType type) { return type == MessageType::finish || type == MessageType::push; });
  REQUIRE_FALSE(run(0, {Step::add(a, 1), append.on(b)}).error);
  cluster.crash(1);
  heal();
  value += "!";
  CHECK((read(cluster, 2, b) == value));
  cluster.restart(1);
  check_nothing_is_left();
  check_copies();
}

TEST_CASE_FIXTURE(LargeValue, "a large put with a wrong version tells that the key exists") {
  std::optional<dht::WriteResult> refused;
  cluster.table(1).put(b, value, {.precondition = Precondition::matches(1)},
                       [&](std::error_code error, const dht::WriteResult& result) {
                         CHECK(error == dht::Errc::precondition_failed);
                         refused = result;
                       });
  REQUIRE(cluster.run_until([&] { return refused.has_value(); }, 5s));
  CHECK(refused.value_or(dht::WriteResult{}).existed);
}

TEST_CASE("an intent whose base has another version frees its keys, and the log says so") {
  std::string log;
  const auto note = [&](dht::LogLevel, std::string_view line) { log += line; };
  Accounts site({.node = {.partitions = kPartitions, .replicas = 1, .log = note}, .durable = true});
  Cluster& cluster = site.cluster;
  const std::string beside = site.key_beside(site.b, "x");
  const dht::Edit append(dht::Edit::Kind::append, {"!"});
  cluster.table(1).put(site.b, std::string(kLargeBytes, 'v'));
  site.break_frames(
      [](const dht::Address&, MessageType type) { return type == MessageType::finish || type == MessageType::push; });
  REQUIRE_FALSE(site.run(0, {Step::add(site.a, 1), append.on(site.b), Step::add(beside, 7)}).error);
  cluster.crash(1);
  {
    const dht::ClusterMapPtr map = cluster.node(0).map();
    const auto storage = cluster.disk(1).open(cluster.scheduler(0), {});
    const auto partition = storage->open({map->table(), partition_of(site.b)}, {.scan_seed = map->settings.scan_seed});
    const dht::StorageChange other{.key = site.b, .value = "other", .version = 1};
    REQUIRE(partition->apply({&other, 1}, partition->state(), nullptr));
  }
  site.heal();
  cluster.restart(1);
  site.check_nothing_is_left();
  CHECK(read(cluster, 2, site.b) == "other");
  CHECK(read(cluster, 2, beside) == "7");
  CHECK(log.find("a transaction has lost its change of one entry") != std::string::npos);
}

TEST_CASE_FIXTURE(LargeValue, "a stalled backup gets whole values before the patched ones use up the memory") {
  cluster.pause(2);
  const std::size_t edits = dht::replica::kMostPatchedBytesInFlight / kLargeBytes + 10;
  for (std::size_t i = 0; i < edits; ++i)
    begin(1, {append.on(b)});
  cluster.run_for(50ms);
  CHECK(bytes_at(0) > 5 * kLargeBytes);
  CHECK(bytes_at(0) < 15 * kLargeBytes);
}

TEST_CASE("backups get patches before the protocol version is raised, too") {
  const auto keep_protocol = [](const dht::testing::NewProcess& process) {
    process.options.keep_protocol = true;
    return nullptr;
  };
  LargeValue lab({.durable = true, .on_new_process = keep_protocol});
  REQUIRE_FALSE(lab.run(1, {lab.append.on(lab.b)}).error);
  lab.value += "!";
  lab.check_copies();
  CHECK(lab.bytes_at(0) < kFewBytes);
  CHECK(lab.bytes_at(2) < kFewBytes);
}

}  // namespace
}  // namespace scenario::transactions
