// DiskStorage: a right storage survives every fault of a disk, and a wrong one is named.

#include <array>
#include <filesystem>
#include <future>
#include <memory>
#include <string>

#include <doctest/doctest.h>

#include <dht/storage_decorator.h>
#include <dht/testing/simulation.h>

#include "../../../examples/parts/sqlite_storage.h"

namespace dht::testing {
namespace {

std::unique_ptr<Storage> open_right(const std::string& directory) {
  return std::make_unique<SqliteStorage>(directory + "/db");
}

/// Runs `sql` on the file before each restart.
DiskStorage spoilt_by(const char* sql) {
  return {[sql](const std::string& directory) {
    if (!std::filesystem::is_empty(directory)) SqliteDatabase(directory + "/db").run_script(sql);
    return open_right(directory);
  }};
}

template <typename Partition>
DiskStorage wrapped_in() {
  struct Wrapped final : StorageDecorator {
    using StorageDecorator::StorageDecorator;
    std::unique_ptr<PartitionStorage> open(const StoredPartitionId& id, const PartitionOptions& options) override {
      return std::make_unique<Partition>(inner().open(id, options));
    }
  };
  return {[](const std::string& directory) { return std::make_unique<Wrapped>(open_right(directory)); }};
}

struct NeverSyncs final : PartitionStorageDecorator {
  using PartitionStorageDecorator::PartitionStorageDecorator;
  std::optional<StorageWriteResult> sync(SyncPurpose, StorageWriteHandler) override { return StorageWriteResult{}; }
};

struct FindsNothing final : PartitionStorageDecorator {
  using PartitionStorageDecorator::PartitionStorageDecorator;
  std::optional<StorageReadResult> get(std::string_view, StorageReadHandler) override { return StorageReadResult{}; }
};

struct SyncsOnThread final : PartitionStorageDecorator {
  using PartitionStorageDecorator::PartitionStorageDecorator;
  std::optional<StorageWriteResult> sync(SyncPurpose purpose, StorageWriteHandler later) override {
    syncer = std::async(std::launch::async, [this, purpose, later = std::move(later)]() mutable {
      later(*inner().sync(purpose, nullptr));
    });
    return std::nullopt;
  }
  std::future<void> syncer;
};

/// Writes, syncs, crashes, restarts and reads.
std::string violation_of(DiskStorage storage) {
  std::string violation;
  storage.on_violation = [&](const std::string& description) { violation += description; };
  ManualScheduler scheduler;
  SimulatedDisk disk(1, storage);
  const auto first = disk.open(scheduler, {});
  const auto partition = first->open(ClusterId{1}, 3);
  partition->apply(std::array{StorageChange{.key = "k", .value = "v", .version = 1}}, "state", nullptr);
  partition->sync(SyncPurpose::answer, nullptr);
  disk.crash();
  CHECK(disk.open(scheduler, {})->open(ClusterId{1}, 3)->get("k", nullptr)->entry.value().value == "v");
  return violation;
}

TEST_CASE("a disk names the rule that its storage breaks") {
  CHECK(violation_of({open_right}).empty());
  CHECK(violation_of(wrapped_in<SyncsOnThread>()).empty());
  CHECK(violation_of(wrapped_in<NeverSyncs>()) == "restart: partition 3 has lost the state that was synced");
  CHECK(violation_of(wrapped_in<FindsNothing>()) ==
        "get of partition 3: the result is not the entry that was written last");
  CHECK(violation_of(spoilt_by("UPDATE entries SET version = 2")) ==
        "restart: partition 3 has other entries than were written with its state");
  CHECK(violation_of(spoilt_by("UPDATE partitions SET bytes = 0")) == "restart: statistics() differs from the entries");
  CHECK(violation_of({[](const std::string&) { return make_memory_storage(); }}) ==
        "first start: Storage::is_durable() is false");
}

TEST_CASE("a storage follows its disk through a loss and an old snapshot, and leaves no files") {
  std::string directory;
  Storage* storage = nullptr;
  const auto open = [&](const std::string& given) {
    auto opened = open_right(directory = given);
    storage = opened.get();
    return opened;
  };
  {
    Cluster cluster{{.nodes = 1, .node = {.partitions = 2}, .durable = true, .disk_storage = {open}}};
    cluster.table(0).put("k", "old");
    SimulatedDisk snapshot(1);
    snapshot.copy_from(cluster.disk(0));
    cluster.crash(0);
    cluster.disk(0).wipe();
    cluster.restart(0);
    CHECK(storage->stored().empty());
    cluster.table(0).put("k", "new");
    cluster.stop(0);
    cluster.disk(0).copy_from(snapshot);
    cluster.restart(0);
    CHECK_FALSE(storage->stored().empty());
    CHECK(cluster.table(0).get("k").value().value == "old");
  }
  CHECK_FALSE(std::filesystem::exists(directory));
}

TEST_CASE("a cluster without disks refuses a storage for disks") {
  CHECK_THROWS_AS(Cluster({.disk_storage = {open_right}}), std::invalid_argument);
}

TEST_CASE("the simulator finds a storage that loses its entries or its state at a restart") {
  for (const char* const sql : {"DELETE FROM entries", "UPDATE partitions SET state = x''"}) {
    SimulationReport report;
    // Not every seed restarts a node from its disk.
    for (std::uint64_t seed = 4; seed < 20 && report.ending == Ending::clean; ++seed)
      report = simulate({.seed = seed, .disk_storage = spoilt_by(sql)});
    CHECK(report.ending == Ending::wrong_answer);
    CHECK(report.property == "storage contract");
    CHECK(report.reason.starts_with("restart: "));
  }
}

}  // namespace
}  // namespace dht::testing
