// Helpers for tests of scrubs and of damaged table files.
//
// Thread rule: one thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <thread>
#include <vector>

#include <dht/error.h>

#include "many_files.h"

namespace dht::testing {

/// Waits for the storage's threads.
void require_eventually(const auto& condition) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) FAIL("the condition has not come true");
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

/// Zero, unless the test program has the option --rand-seed=N.
inline std::uint64_t chosen_seed() { return doctest::getContextOptions()->rand_seed; }

/// Sorted by name.
inline std::vector<std::filesystem::path> files_ending(const std::filesystem::path& directory,
                                                       std::string_view ending) {
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    if (entry.path().string().ends_with(ending)) files.push_back(entry.path());
  }
  std::ranges::sort(files);
  return files;
}

/// The flush is held back, so the old log stays.
inline void begin_new_log(Trial& trial, rocksdb::DB& database) {
  trial.files().hold(FaultFileSystem::Action::write, ".sst");
  rocksdb::FlushOptions options;
  options.wait = false;
  options.allow_write_stall = true;
  REQUIRE(database.Flush(options).ok());
}

inline FileScrub await_scrub(Storage& storage) {
  require_eventually([&] { return !storage.file_scrub().is_running; });
  return storage.file_scrub();
}

/// Returns the damage after a scrub at full speed.
inline std::string scrub(Storage& storage, std::uint64_t cursor = 0) {
  storage.scrub_files(cursor, UINT64_MAX);
  await_scrub(storage);
  return storage.damage();
}

inline constexpr std::uint64_t kTableKeys = 400;

/// Fills partition 0 with expiring entries "0", "1" and so on, and closes the storage. Returns the table files in the
/// order of their keys. The first four have only entries.
inline std::vector<std::filesystem::path> fill_tables(Trial& trial) {
  trial.tuning.table_file_bytes = std::uint64_t{32} << 10U;
  trial.tuning.check_space_each = std::chrono::milliseconds(5);
  trial.open();
  for (std::uint64_t half = 0; half < 2; ++half) {
    const auto partition = trial.partition();
    for (std::uint64_t i = half; i < kTableKeys; i += 2)
      REQUIRE_FALSE(
          change(*partition, {.key = std::to_string(i), .value = noise(i, 400), .version = 1, .expires_at_ms = 9}));
    REQUIRE(trial.rocks().Flush({}).ok());
  }
  REQUIRE(trial.rocks().CompactRange({}, nullptr, nullptr).ok());
  trial.close();
  const auto files = table_files(trial.path());
  REQUIRE(files.size() > 4);
  return {files.begin(), files.end()};
}

/// Returns the keys of `fill_tables` that cannot be read. Checks the others, and that scans return exactly those.
inline std::vector<std::string> unreadable_keys(PartitionStorage& partition) {
  std::map<std::string, StoredEntry> scanned;
  bool has_error = false;
  for (ScanCursor cursor = 0; cursor != kScanEnd;) {
    const auto result = await<StorageScanResult>(
        [&](StorageScanHandler later) { return partition.scan(cursor, 20'000, std::move(later)); });
    has_error = has_error || result.error == Errc::corrupt;
    for (const ScannedEntry& entry : result.chunk.entries)
      CHECK(scanned.emplace(entry.key, entry.entry).second);
    REQUIRE(result.chunk.next > cursor);
    cursor = result.chunk.next;
  }
  std::vector<std::string> unreadable;
  for (std::uint64_t i = 0; i < kTableKeys; ++i) {
    const std::string key = std::to_string(i);
    const StorageReadResult read = get(partition, key);
    REQUIRE(scanned.contains(key) == (read.error != Errc::corrupt));
    if (read.error == Errc::corrupt) {
      unreadable.push_back(key);
      continue;
    }
    CHECK(read.entry == scanned.at(key));
    CHECK(scanned.at(key).value.view().starts_with(noise(i, 8)));
  }
  CHECK(has_error == !unreadable.empty());
  return unreadable;
}

}  // namespace dht::testing
