// CopySource: stands for the primary of a partition. It sends a full copy and live writes to a storage, as a learner
// would apply them, and knows what the storage must have then.
//
// Thread rule: one thread.
#pragma once

#include "damaged_files.h"

namespace dht::testing {

/// Copies of 16 KiB are ingested, in segments of 64 KiB.
inline void ingest_small_copies(Trial& trial) {
  trial.tuning.partition_file_bytes = std::uint64_t{16} << 10U;
  trial.tuning.write_buffer_bytes = std::size_t{64} << 10U;
  trial.options.max_open_files = 200;
}

inline std::size_t count_staged_files(const Trial& trial) {
  const auto is_staged = [](const auto& file) { return file.filename().string().starts_with("incoming-"); };
  return static_cast<std::size_t>(std::ranges::count_if(files_ending(trial.path(), ""), is_staged));
}

/// Asks RocksDB, because a partition whose count is zero does not.
inline std::size_t count_keys_on_disk(Trial& trial, char kind) {
  std::size_t keys = 0;
  const auto count = [&keys](std::string_view key, std::string_view /*value*/) {
    keys += key.size() > rocks::kEntryPrefixBytes ? 1U : 0U;
    return true;
  };
  REQUIRE(
      rocks::scan_range(trial.rocks(), std::string(1, kind), std::string(1, static_cast<char>(kind + 1)), count).ok());
  return keys;
}

class CopySource {
 public:
  explicit CopySource(std::uint64_t keys, std::uint64_t seed = 1) : keys_(keys), random_(seed) {
    for (std::uint64_t i = 0; i < keys; ++i)
      renew(std::to_string(i));
  }

  bool is_sent() const { return cursor_ == kScanEnd; }
  bool is_staged() const { return is_staged_; }
  std::uint64_t bytes() const { return keys_ * kEntryBytes; }

  std::error_code send_chunk(PartitionStorage& to) {
    std::vector<StorageChange> puts;
    auto next = entries_.lower_bound(cursor_);
    for (; next != entries_.end() && puts.size() < kEntriesOfChunk; ++next)
      puts.push_back(put_of(next->second.key, next->second.entry));
    cursor_ = next == entries_.end() ? kScanEnd : next->first;
    is_staged_ = to.expect_chunk();
    return apply(to, puts, "incomplete");
  }
  /// Overwrites, adds or erases a key before or behind the cursor.
  std::error_code send_write(PartitionStorage& to) {
    const std::string key = std::to_string(random_() % (keys_ + (keys_ / 4)));
    if (random_() % 4 != 0) return apply(to, {put_of(key, renew(key))}, "incomplete");
    entries_.erase(scan_position(0, key));
    return apply(to, {{.kind = StorageChange::Kind::erase, .key = key}}, "incomplete");
  }
  /// Sends the remaining chunks, each followed by `writes`, and syncs the complete copy.
  std::error_code send_rest(PartitionStorage& to, int writes = 0) {
    std::error_code error;
    while (!error && !is_sent()) {
      error = send_chunk(to);
      for (int i = 0; !error && i < writes; ++i)
        error = send_write(to);
    }
    if (!error) error = apply(to, {}, "complete");
    return error ? error : sync(to);
  }

  bool has_same_entries(const ScanChunk& all) const {
    return std::ranges::equal(all.entries, entries_, [](const ScannedEntry& found, const auto& item) {
      return found.key == item.second.key && found.entry == item.second.entry;
    });
  }
  /// Returns the number of entries with an expiry.
  std::size_t check(PartitionStorage& copy) const {
    StorageStatistics statistics;
    std::size_t expiring = 0;
    for (const auto& [position, one] : entries_) {
      statistics += {1, one.key.size() + one.entry.value.size()};
      expiring += one.entry.expires_at_ms != 0 ? 1U : 0U;
    }
    CHECK(copy.state() == "complete");
    CHECK(has_same_entries(scan(copy).chunk));
    CHECK(copy.statistics() == statistics);
    CHECK(scan_expired(copy, version_).chunk.entries.size() == expiring);
    return expiring;
  }

 private:
  static constexpr std::size_t kEntryBytes = 1000;
  static constexpr std::size_t kEntriesOfChunk = 16;

  static std::error_code apply(PartitionStorage& to, const std::vector<StorageChange>& changes,
                               std::string_view state) {
    return await<StorageWriteResult>(
               [&](StorageWriteHandler later) { return to.apply(changes, state, std::move(later)); })
        .error;
  }
  const StoredEntry& renew(const std::string& key) {
    ScannedEntry& one = entries_[scan_position(0, key)];
    ++version_;
    one = {key, {Value(noise(random_(), kEntryBytes)), version_, {}, version_ % 4 == 0 ? version_ : 0}};
    return one.entry;
  }

  std::uint64_t keys_;
  std::mt19937_64 random_;
  std::map<ScanCursor, ScannedEntry> entries_;
  Version version_ = 0;
  ScanCursor cursor_ = 0;
  bool is_staged_ = false;
};

}  // namespace dht::testing
