// SimulatedDisk with group commit: the changes of all partitions are synced, lost and failed together.
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/testing/manual_scheduler.h>
#include <dht/testing/simulated_disk.h>

namespace dht::testing {
namespace {

constexpr StoredPartitionId kLeftPartition{.cluster = {5}, .partition = 1};
constexpr StoredPartitionId kRightPartition{.cluster = {5}, .partition = 2};
constexpr Duration kLogSyncTime = std::chrono::milliseconds(10);

struct SharedLog {
  using Completion = std::shared_ptr<std::optional<std::error_code>>;

  explicit SharedLog(std::uint64_t seed = 1) : disk(seed) {}

  static std::error_code write(PartitionStorage& partition, const std::string& state) {
    return partition.apply({}, state, nullptr)->error;
  }
  static Completion write_and_sync(PartitionStorage& partition, const std::string& state) {
    REQUIRE_FALSE(write(partition, state));
    auto done = std::make_shared<std::optional<std::error_code>>();
    REQUIRE_FALSE(partition.sync(SyncPurpose::answer, [done](StorageWriteResult result) { *done = result.error; }));
    return done;
  }

  ManualScheduler scheduler{};
  SimulatedDisk disk;
  std::unique_ptr<Storage> storage =
      disk.open(scheduler, {.sync_min = kLogSyncTime, .sync_max = kLogSyncTime, .group_commit = true});
  std::unique_ptr<PartitionStorage> left = storage->open(kLeftPartition, {});
  std::unique_ptr<PartitionStorage> right = storage->open(kRightPartition, {});
};

TEST_CASE_FIXTURE(SharedLog, "one sync serves all partitions, and a change during it waits for the next") {
  REQUIRE_FALSE(write(*right, "not asked for"));
  const Completion first = write_and_sync(*left, "first");
  scheduler.run_for(kLogSyncTime / 2);
  const Completion second = write_and_sync(*left, "second");
  left->scan(0, 1, nullptr);  // writes the open batch
  scheduler.run_for(kLogSyncTime);
  CHECK(*first == std::error_code());
  CHECK_FALSE(second->has_value());
  CHECK(disk.synced_state(kLeftPartition) == "first");
  CHECK(disk.synced_state(kRightPartition) == "not asked for");
  CHECK(right->sync(SyncPurpose::answer, nullptr));
  scheduler.run_for(kLogSyncTime);
  CHECK(*second == std::error_code());
  CHECK(disk.premature_syncs() == 0);
}

TEST_CASE("a crash leaves a prefix of the changes of all partitions") {
  std::set<std::string> outcomes;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    SharedLog log(seed);
    REQUIRE_FALSE(SharedLog::write(*log.left, "1"));
    REQUIRE_FALSE(SharedLog::write(*log.right, "2"));
    REQUIRE_FALSE(SharedLog::write(*log.left, "3"));
    log.left->scan(0, 1, nullptr);
    log.disk.crash();
    outcomes.insert(log.disk.synced_state(kLeftPartition) + log.disk.synced_state(kRightPartition));
  }
  CHECK(outcomes == std::set<std::string>{"", "1", "12", "32"});
}

TEST_CASE_FIXTURE(SharedLog, "a failed sync fails all requests that wait, and the whole storage") {
  int failures = 0;
  storage->on_failure([&failures](const std::string&) { ++failures; });
  disk.fail_next_sync();
  const Completion first = write_and_sync(*left, "first");
  scheduler.run_for(kLogSyncTime / 2);
  const Completion second = write_and_sync(*right, "second");
  scheduler.run_until_idle();
  CHECK(*first == std::make_error_code(std::errc::io_error));
  CHECK(*second == *first);
  CHECK(failures == 1);
  CHECK(write(*left, "third"));
  CHECK(right->get("key", nullptr)->error);
}

}  // namespace
}  // namespace dht::testing
