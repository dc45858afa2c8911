// Many small entries: the filter and the index of a table file are then far larger than a block.
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

#include "files/opening.h"
#include "many_files.h"

namespace dht::testing {
namespace {

/// Their filter has 75 kB.
constexpr std::uint64_t kSmallEntries = 60'000;
constexpr std::uint64_t kBlockBytes = 4096;

void fill_with_small_entries(Trial& trial) {
  const auto partition = trial.partition();
  for (std::uint64_t first = 0; first < kSmallEntries; first += 1000) {
    std::vector<std::string> keys(1000);
    std::vector<StorageChange> changes;
    for (std::string& key : keys) {
      key = std::to_string(first + changes.size());
      changes.push_back({.key = key, .value = key, .version = 1});
    }
    REQUIRE_FALSE(await<StorageWriteResult>([&](StorageWriteHandler later) {
                    return partition->apply(changes, {}, std::move(later));
                  }).error);
  }
  REQUIRE_FALSE(sync(*partition));
  REQUIRE(trial.rocks().CompactRange({}, nullptr, nullptr).ok());
}

/// Writes the table files as release 0.4.0 does: with the filter and the index each in one piece.
void rewrite_unpartitioned(const Trial& trial) {
  rocksdb::BlockBasedTableOptions table;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.format_version = 5;
  rocksdb::Options options = rocks::looking_options(trial.tuning);
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  options.compression = rocksdb::kNoCompression;
  options.target_file_size_base = trial.tuning.table_file_bytes;
  rocksdb::CompactRangeOptions all_files;
  all_files.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  REQUIRE(rocks::open_rocks(trial.options.directory, options)->CompactRange(all_files, nullptr, nullptr).ok());
}

void check_cost_of_reads(Trial& trial) {
  for (const std::uint64_t cache_bytes : {0U, 50'000U, 1U << 20U}) {
    CAPTURE(cache_bytes);
    trial.options.cache_bytes = cache_bytes;
    trial.open();
    {
      const auto partition = trial.partition();
      REQUIRE(get(*partition, "0").entry);  // opens the file
      constexpr std::uint64_t kReads = 100;
      const std::uint64_t before = trial.files().read_bytes();
      for (std::uint64_t i = 0; i < kReads; ++i) {
        const std::string key = std::to_string(i * kSmallEntries / kReads);
        const StorageReadResult read = get(*partition, key);
        REQUIRE((read.entry && read.entry->value.view() == key));
      }
      const std::uint64_t after_hits = trial.files().read_bytes();
      CHECK((after_hits - before) / kReads <= 4 * kBlockBytes);
      for (std::uint64_t i = 0; i < kReads; ++i)
        REQUIRE_FALSE(get(*partition, "absent " + std::to_string(i)).entry);
      CHECK((trial.files().read_bytes() - after_hits) / kReads <= 2 * kBlockBytes);
    }
    trial.close();
  }
}

TEST_CASE("a read of a small entry takes a few blocks with any cache, also from the files of release 0.4.0") {
  Trial trial;
  trial.open();
  fill_with_small_entries(trial);
  trial.close();
  check_cost_of_reads(trial);
  INFO("files of release 0.4.0");
  rewrite_unpartitioned(trial);
  check_cost_of_reads(trial);
}

TEST_CASE("a listing needs no other thread while all entries are cached") {
  Trial trial;
  trial.options.cache_bytes = 64 << 20;
  trial.open();
  const auto partition = trial.partition();
  const std::vector<StorageChange> changes{{.key = "a1", .value = "x", .version = 1},
                                           {.key = "b1", .value = "y", .version = 2}};
  REQUIRE(partition->apply(changes, "", [](StorageWriteResult) {}));
  const auto list = [&] { return partition->scan_filtered(0, 1000, {.prefix = "b"}, [](const StorageScanResult&) {}); };
  const ScanChunk chunk = list().value_or(StorageScanResult{}).chunk;
  REQUIRE(chunk.entries.size() == 1);
  CHECK(chunk.entries[0].entry.value == "y");
  const std::string uncached(100'000, 'z');
  const StorageChange large{.key = "b2", .value = uncached, .version = 3};
  REQUIRE(partition->apply({&large, 1}, "", [](StorageWriteResult) {}));
  CHECK_FALSE(list());
}

TEST_CASE("keys that a backup misses again and again are loaded in the background") {
  Trial trial;
  trial.options.cache_bytes = 64 << 20;
  trial.open();
  fill_with_small_entries(trial);
  trial.close();
  trial.open();
  const auto partition = trial.partition();
  const auto count_misses = [&] {
    std::uint64_t misses = 0;
    for (std::uint64_t i = 0; i < 200; ++i) {
      const auto read = partition->get_from_memory(std::to_string(i * (kSmallEntries / 200)));
      REQUIRE((!read || read->entry));
      misses += read ? 0 : 1;
    }
    return misses;
  };
  CHECK(count_misses() == 200);
  require_eventually([&] { return count_misses() == 0; });
}

TEST_CASE("the files of release 0.4.0 take bounded memory, and a warning names the cache that they need") {
  Trial trial;
  trial.tuning.table_file_bytes = 16 << 10;
  trial.tuning.least_pinned_bytes = 30'000;
  trial.options.cache_bytes = 0;
  std::string warnings;
  trial.options.log = [&warnings](LogLevel, std::string_view line) { warnings += line; };
  const auto pinned_bytes = [&trial] {
    trial.open();
    for (std::uint64_t i = 0; i < kSmallEntries; i += 100)
      REQUIRE(get(*trial.partition(), std::to_string(i)).entry);
    std::uint64_t bytes = 0;
    REQUIRE(trial.rocks().GetIntProperty(rocksdb::DB::Properties::kBlockCachePinnedUsage, &bytes));
    trial.close();
    return bytes;
  };
  trial.open();
  fill_with_small_entries(trial);
  trial.close();
  pinned_bytes();
  CHECK(warnings.empty());

  rewrite_unpartitioned(trial);
  REQUIRE(table_files(trial.path()).size() > 64);
  CHECK(pinned_bytes() < 2 * trial.tuning.least_pinned_bytes);  // tiny blocks have much overhead
  CHECK(std::exchange(warnings, "").find("need about 1 MiB") != std::string::npos);
  trial.options.cache_bytes = 1 << 20;
  CHECK(pinned_bytes() > 3 * trial.tuning.least_pinned_bytes);
  CHECK(warnings.empty());
}

TEST_CASE("damage to a block of the index or filter of an open file hides no entry") {
  Trial trial;
  trial.options.cache_bytes = 0;
  trial.open();
  fill_with_small_entries(trial);
  trial.close();
  const std::filesystem::path file = trial.largest(".sst");
  int errors = 0;
  // The file ends with the filter, and then the index.
  for (const std::uint64_t from_end : {6000U, 12'000U, 50'000U}) {
    CAPTURE(from_end);
    const std::uint64_t at = std::filesystem::file_size(file) - from_end;
    trial.open();
    {
      const auto partition = trial.partition();
      REQUIRE(get(*partition, "0").entry);
      flip_byte(file, at);
      for (std::uint64_t i = 0; i < kSmallEntries && from_end == 50'000; i += 200) {
        const StorageReadResult read = get(*partition, std::to_string(i));
        REQUIRE((read.error || read.entry));
      }
      const StorageScanResult all = scan(*partition);
      CHECK((all.error || all.chunk.entries.size() == kSmallEntries));
      errors += all.error ? 1 : 0;
    }
    trial.close();
    flip_byte(file, at);
  }
  CHECK(errors > 0);
}

TEST_CASE("no table file is opened twice while they all fit into the limit") {
  Trial trial;
  use_small_files(trial);
  trial.options.cache_bytes = 0;
  trial.open();
  constexpr std::uint64_t kLargeEntries = 2000;
  for (std::uint64_t i = 0; i < kLargeEntries; ++i)
    REQUIRE_FALSE(put(*trial.partition(), std::to_string(i), noise(i, 1000)));
  REQUIRE(trial.rocks().CompactRange({}, nullptr, nullptr).ok());
  trial.close();
  // RocksDB keeps ten descriptors for itself, and a start may add a file.
  trial.options.max_open_files = static_cast<int>(table_files(trial.path()).size()) + 14;
  trial.open();
  const auto partition = trial.partition();
  for (int pass = 0; pass < 2; ++pass) {
    for (std::uint64_t i = 0; i < kLargeEntries; i += 5)
      REQUIRE(get(*partition, std::to_string(i)).entry);
    trial.files().fail(FaultFileSystem::Action::open_for_reading, ".sst", rocksdb::IOStatus::IOError("opened again"));
  }
}

}  // namespace
}  // namespace dht::testing
