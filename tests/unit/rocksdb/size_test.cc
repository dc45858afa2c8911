// The storage beyond its limits: more table files than may be open, and more deletions than are left to RocksDB.
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "damaged_files.h"
#include "database.h"
#include "many_files.h"

namespace dht::testing {
namespace {

using namespace std::chrono_literals;

constexpr PartitionId kManyPartitions = 64;
constexpr std::uint64_t kEntriesEach = 40;
constexpr std::uint64_t kValueBytes = 1000;
constexpr std::uint64_t kAllBytes = kManyPartitions * kEntriesEach * kValueBytes;

/// Writes the partitions in turns, as clients do, so that each new file spans all of them.
void fill_partitions(Trial& trial) {
  for (std::uint64_t i = 0; i < kEntriesEach; ++i) {
    for (PartitionId id = 0; id < kManyPartitions; ++id)
      REQUIRE_FALSE(put(*trial.partition(id), std::to_string(i), noise(i * kManyPartitions + id, kValueBytes)));
  }
  REQUIRE(trial.rocks().CompactRange({}, nullptr, nullptr).ok());
}

void check_partition(Trial& trial, PartitionId id) {
  const auto partition = trial.partition(id);
  for (std::uint64_t i = 0; i < kEntriesEach; ++i) {
    const StorageReadResult read = get(*partition, std::to_string(i));
    REQUIRE(read.entry);
    REQUIRE(read.entry->value.view() == noise(i * kManyPartitions + id, kValueBytes));
  }
}

void reclaim_quickly(Trial& trial) {
  trial.tuning.check_space_each = 2ms;
  trial.tuning.reclaim = {.quiet_time = 100ms, .min_bytes = 10'000};
}

void await_table_bytes_below(Trial& trial, std::uint64_t limit) {
  // RocksDB subtracts a file's bytes before it deletes the file, so while the size is too large another deletion
  // follows.
  for (;;) {
    const std::uint64_t deletions = trial.files().deletions();
    std::uint64_t bytes = 0;
    REQUIRE(trial.rocks().GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &bytes));
    if (bytes < limit) return;
    REQUIRE(trial.files().await_deletion_beyond(deletions));
  }
}

TEST_CASE("with more table files than may be open, every entry is read and replaced, also after a restart") {
  Trial trial;
  use_small_files(trial);
  trial.options.max_open_files = 20;
  trial.open();
  fill_partitions(trial);
  REQUIRE(table_files(trial.path()).size() > 30);
  for (int run = 0; run < 2; ++run) {
    for (PartitionId id = 0; id < kManyPartitions; ++id)
      check_partition(trial, id);
    trial.close();
    trial.open();
  }
  for (PartitionId id = 0; id < kManyPartitions; ++id) {
    const auto partition = trial.partition(id);
    REQUIRE_FALSE(put(*partition, "0", "new"));
    CHECK(partition->statistics().entries == kEntriesEach);
  }
}

TEST_CASE("freeing the space of scattered partitions writes the rest about once") {
  Trial trial;
  use_small_files(trial);
  reclaim_quickly(trial);
  trial.open();
  fill_partitions(trial);
  const std::uint64_t written = trial.files().written_bytes();
  for (PartitionId id = 0; id < kManyPartitions; id += 4)
    REQUIRE_FALSE(drop(*trial.partition(id)));
  await_table_bytes_below(trial, kAllBytes * 85 / 100);
  CHECK(trial.files().written_bytes() - written < 2 * kAllBytes);
  check_partition(trial, 1);
  CHECK(scan(*trial.partition(4)).chunk.entries.empty());
}

TEST_CASE("the space of erased entries is freed") {
  Trial trial;
  use_small_files(trial);
  const auto erase_most = [&] {
    fill_partitions(trial);
    for (PartitionId id = 1; id < kManyPartitions; ++id) {
      const auto partition = trial.partition(id);
      for (std::uint64_t i = 0; i < kEntriesEach; ++i)
        REQUIRE_FALSE(change(*partition, {.kind = StorageChange::Kind::erase, .key = std::to_string(i)}));
    }
  };
  trial.tuning.write_buffer_bytes = std::size_t{32} << 20;  // so that the erases cause no ordinary compaction
  SUBCASE("by the same process") {
    reclaim_quickly(trial);
    trial.open();
    erase_most();
  }
  SUBCASE("by the next process") {
    trial.open();
    erase_most();
    trial.close();
    reclaim_quickly(trial);
    trial.open();
  }
  await_table_bytes_below(trial, kAllBytes / 10);
  check_partition(trial, 0);
}

TEST_CASE("the compaction that frees space keeps its rate, holds up no write, and does not delay the end") {
  Trial trial;
  use_small_files(trial);
  reclaim_quickly(trial);
  trial.tuning.reclaim.bytes_per_s = 1;
  trial.open();
  fill_partitions(trial);
  const std::uint64_t written = trial.files().written_bytes();
  const std::uint64_t created = trial.files().created_table_files();
  for (PartitionId id = 0; id < kManyPartitions; id += 2)
    REQUIRE_FALSE(drop(*trial.partition(id)));
  // A flush writes the first new file. The compaction may write once, which is one file, before it has to wait.
  REQUIRE(trial.files().await_table_files_beyond(created + 2));
  REQUIRE_FALSE(put(*trial.partition(1), "more", "v"));
  REQUIRE_FALSE(sync(*trial.partition(1)));
  CHECK(trial.files().written_bytes() - written < kAllBytes / 10);
  trial.close();
}

TEST_CASE("the compaction that frees space gives up its rate before writes have to stop") {
  Trial trial;
  use_small_files(trial);
  reclaim_quickly(trial);
  trial.tuning.reclaim.bytes_per_s = 1;
  trial.open();
  fill_partitions(trial);
  const std::uint64_t created = trial.files().created_table_files();
  for (PartitionId id = 0; id < kManyPartitions; id += 2)
    REQUIRE_FALSE(drop(*trial.partition(id)));
  REQUIRE(trial.files().await_table_files_beyond(created + 2));
  // Twice as many flushes as fit on level 0.
  const auto partition = trial.partition(1);
  for (std::uint64_t i = 0; i < 48 * trial.tuning.write_buffer_bytes / kValueBytes; ++i)
    REQUIRE_FALSE(put(*partition, "more " + std::to_string(i), noise(i, kValueBytes)));
}

TEST_CASE("under a quota, compactions are suspended until the storage has checked that they fit") {
  Trial trial;
  trial.options.max_disk_bytes = kLeastMaxDiskBytes;
  CHECK(rocks::Database(trial.options, rocks::Tuning{}).rocks().GetOptions().disable_auto_compactions);
  reclaim_quickly(trial);
  trial.open();
  require_eventually([&] { return !trial.rocks().GetOptions().disable_auto_compactions; });
}

TEST_CASE("a search for expired entries does not read the markers that a hot lock has left") {
  Trial trial;
  trial.open();
  const auto partition = trial.partition();
  const auto expiring = [](std::string_view key, std::uint64_t at_ms) {
    return StorageChange{.key = key, .version = 1, .expires_at_ms = at_ms};
  };
  REQUIRE_FALSE(change(*partition, expiring("session", 10)));
  for (std::uint64_t at_ms = 1000; at_ms <= 3000; ++at_ms)
    REQUIRE_FALSE(change(*partition, expiring("lock", at_ms)));
  CHECK(scan_expired(*partition, 2000).chunk.entries.size() == 1);
  REQUIRE_FALSE(change(*partition, {.kind = StorageChange::Kind::erase, .key = "session"}));
  REQUIRE(trial.rocks().Flush({}).ok());

  // The lock is renewed while the search waits for the disk.
  trial.files().hold(FaultFileSystem::Action::read, ".sst");
  std::promise<StorageScanResult> searched;
  REQUIRE_FALSE(
      partition->scan_expired(2500, 10, [&](StorageScanResult result) { searched.set_value(std::move(result)); }));
  while (!trial.files().is_holding())
    std::this_thread::yield();
  REQUIRE(partition->apply(std::vector{expiring("other", 2800)}, {}, [](StorageWriteResult) {}).has_value());
  trial.files().release();
  CHECK(searched.get_future().get().chunk.entries.empty());
  CHECK(partition->next_expiry_ms() == 2800);
  CHECK(scan_expired(*partition, 3000).chunk.entries.size() == 2);
}

}  // namespace
}  // namespace dht::testing
