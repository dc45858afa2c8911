// When disk space is reclaimed, and how far a search for expired entries reads. Both on virtual time.
#include "reclaim_policy.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <random>
#include <set>

#include <doctest/doctest.h>

#include "files/tuning.h"
#include "partition/expiry_bound.h"

namespace dht::rocks {
namespace {

constexpr std::uint64_t kMB = 1'000'000;

/// A database whose compactions take no time.
struct ModelDisk {
  void run(int seconds, std::uint64_t deleted_per_s = 0) {
    for (int second = 0; second < seconds; ++second) {
      now += std::chrono::seconds(1);
      const std::uint64_t deleted = std::min(deleted_per_s, usage.live_bytes);
      usage.live_bytes -= deleted;
      usage.deleted_bytes += deleted;
      const auto reason = policy.check(usage, now);
      if (!reason) continue;
      ++compactions;
      written_bytes += usage.live_bytes;
      policy.on_ended(*reason, usage, true, now);
      usage.deleted_bytes = 0;
    }
  }

  SpaceUsage usage{.live_bytes = 10'000 * kMB};
  ReclaimPolicy policy{{}};
  ReclaimPolicy::Clock::time_point now{std::chrono::hours(1)};
  int compactions = 0;
  std::uint64_t written_bytes = 0;
};

TEST_CASE("a join that drops partitions in bursts costs at most twice the data, whatever the pauses are") {
  for (const int pause_s : {1, 10, 20, 60}) {
    for (const std::uint64_t burst_mb : {50U, 100U, 200U}) {
      CAPTURE(pause_s);
      CAPTURE(burst_mb);
      ModelDisk disk;
      for (int burst = 0; burst < 40; ++burst) {
        disk.run(1, burst_mb * kMB);
        disk.run(pause_s);
      }
      disk.run(24 * 3600);
      CHECK(disk.written_bytes <= 20'000 * kMB);
      CHECK(disk.usage.deleted_bytes <= disk.usage.live_bytes / 10);
    }
  }
}

TEST_CASE("dropped partitions are freed during the long pause after a compaction of everything") {
  for (const auto& [dropped_mb, seconds] : {std::pair(2000U, 16), std::pair(20U, 121)}) {
    ModelDisk disk;
    disk.run(1, 2000 * kMB);
    disk.run(60);
    REQUIRE(disk.compactions == 1);
    disk.usage.deleted_bytes = disk.usage.dropped_bytes = dropped_mb * kMB;
    disk.run(seconds - 1);
    CHECK(disk.compactions == 1);
    CHECK(disk.policy.check(disk.usage, disk.now + std::chrono::seconds(1)) == ReclaimPolicy::Reason::dropped);
  }
}

TEST_CASE("tombstones are compacted once they have cost as much, and for at most a tenth of the time") {
  using std::chrono::seconds;
  constexpr auto kReason = ReclaimPolicy::Reason::tombstones;
  ModelDisk disk;
  disk.usage.skipped_bytes = 200 * kMB;
  CHECK_FALSE(disk.policy.check(disk.usage, disk.now));
  disk.usage.skipped_bytes = 300 * kMB;
  CHECK(disk.policy.check(disk.usage, disk.now) == kReason);
  disk.policy.on_ended(kReason, disk.usage, true, disk.now + seconds(10));
  CHECK_FALSE(disk.policy.check(disk.usage, disk.now + seconds(109)));
  CHECK(disk.policy.check(disk.usage, disk.now + seconds(110)) == kReason);
}

TEST_CASE("when everything is deleted, all space is free seconds later") {
  ModelDisk disk;
  disk.run(200, 50 * kMB);
  disk.run(12);
  CHECK(disk.usage.deleted_bytes == 0);
  CHECK(disk.written_bytes < 10'000 * kMB);
}

TEST_CASE("few deletions are left to ordinary compaction, unless the disk is full") {
  ModelDisk disk;
  SUBCASE("less than a tenth") { disk.run(1, 800 * kMB); }
  SUBCASE("a small database") {
    disk.usage.live_bytes = 5 * kMB;
    disk.run(1, 5 * kMB);
  }
  disk.run(3600);
  CHECK(disk.compactions == 0);
  disk.usage.is_disk_full = true;
  disk.run(3600);
  CHECK(disk.compactions == 1);
}

TEST_CASE("a nearly full disk gets the space of a dropped partition back at once") {
  ModelDisk disk;
  disk.usage.is_nearly_full = true;
  disk.run(10, kMB);
  CHECK(disk.compactions == 0);
  disk.run(1, 100 * kMB);
  CHECK(disk.compactions == 1);
}

TEST_CASE("a disk that overwrites have filled is compacted each time") {
  ModelDisk disk;
  disk.usage.is_disk_full = true;
  disk.run(60);
  disk.usage.overwritten_bytes = 200 * kMB;
  disk.run(1);
  CHECK(disk.compactions == 2);
}

TEST_CASE("a stepwise compaction that has failed waits for deletes or for more room") {
  ModelDisk disk;
  disk.usage.needs_steps = true;
  REQUIRE(disk.policy.check(disk.usage, disk.now) == ReclaimPolicy::Reason::no_space);
  disk.policy.on_ended(ReclaimPolicy::Reason::no_space, disk.usage, false, disk.now);
  disk.run(200);
  CHECK(disk.compactions == 0);
  SUBCASE("deletes") { disk.usage.deleted_bytes = 1; }
  SUBCASE("room") { disk.usage.room_bytes = kMB; }
  disk.run(1);
  CHECK(disk.compactions == 1);
}

TEST_CASE("the write pressure is at its highest before RocksDB stops all writes") {
  CHECK(write_pressure_at(8, 0) == 0);
  CHECK(write_pressure_at(14, 0) == kMostWritePressure / 2);
  CHECK(write_pressure_at(20, 0) == kMostWritePressure);
  CHECK(write_pressure_at(0, 250'000 * kMB) == kMostWritePressure);
}

TEST_CASE("a compaction that has failed is repeated after a pause") {
  ModelDisk disk;
  disk.usage.is_disk_full = true;
  REQUIRE(disk.policy.check(disk.usage, disk.now) == ReclaimPolicy::Reason::disk_full);
  disk.policy.on_ended(ReclaimPolicy::Reason::disk_full, disk.usage, false, disk.now);
  disk.run(4);
  CHECK(disk.compactions == 0);
  disk.run(1);
  CHECK(disk.compactions == 1);
}

TEST_CASE("while entries keep expiring a search looks a second ahead, and afterwards ever further") {
  ExpiryBound bound(true);
  CHECK(bound.begin_search(500).to_ms == ExpiryBound::kNever);
  bound.end_search(400, true);
  CHECK(bound.next_ms() == 400);
  int searches = 0;
  for (std::uint64_t now_ms = 500; now_ms != ExpiryBound::kNever; now_ms = bound.next_ms()) {
    const ExpiryBound::Range range = bound.begin_search(now_ms);
    if (searches++ == 0) CHECK(range.to_ms == 1500);
    bound.end_search(range.to_ms, false);
  }
  CHECK(searches < 10);
}

TEST_CASE("searches find every expiry, and pass the markers of a much used lock only a few times") {
  ExpiryBound bound(false);
  std::multiset<std::uint64_t> markers;
  for (std::uint64_t expiry_ms = 30'000; expiry_ms < 60'000; ++expiry_ms)
    bound.note_write(*markers.insert(expiry_ms));
  std::mt19937_64 random(1);
  std::multiset<std::uint64_t> live;
  std::ptrdiff_t passed = 0;
  for (std::uint64_t now_ms = 0; now_ms < 70'000; now_ms += 50) {
    const auto write = [&] { bound.note_write(*live.insert(now_ms + 1 + random() % 300)); };
    if (random() % 4 == 0) write();
    while (bound.next_ms() <= now_ms) {
      const auto [from_ms, to_ms] = bound.begin_search(now_ms);
      const auto first = live.lower_bound(from_ms);
      const std::uint64_t first_ms = first == live.end() ? to_ms : std::min(*first, to_ms);
      const auto later = live.upper_bound(now_ms);  // the scan ends there
      const std::uint64_t end_ms = later == live.end() ? to_ms : std::clamp(*later, from_ms, to_ms);
      passed += std::distance(markers.lower_bound(from_ms), markers.lower_bound(end_ms));
      if (random() % 8 == 0) write();  // the search misses it
      bound.end_search(first_ms, first_ms <= now_ms);
      if (first_ms <= now_ms) live.erase(first_ms);
    }
    REQUIRE((live.empty() || *live.begin() >= bound.next_ms()));
  }
  CHECK(passed < 4 * std::ssize(markers));
}

}  // namespace
}  // namespace dht::rocks
