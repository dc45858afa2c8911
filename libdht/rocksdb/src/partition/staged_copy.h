// StagedCopy: the part of a full copy that RocksDB does not have yet.
//
// The sorted entries of the chunks go to a table file, a *segment*. All other changes are *held* in memory, because
// RocksDB refuses a file if it has any key in the file's range.
//
// Thread rule: one thread at a time. All that concerns the file waits for the disk, as does the destructor if there is
// one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <rocksdb/sst_file_writer.h>

#include "files/range_scan.h"
#include "partition/ingester.h"
#include "partition/write_batch_builder.h"

namespace dht::rocks {

class StagedCopy {
 public:
  StagedCopy(Ingester& ingester, StoredPartitionId name, const base::ScanOrder& order)
      : ingester_(ingester), name_(name), order_(order) {}
  ~StagedCopy();
  StagedCopy(const StagedCopy&) = delete;
  StagedCopy& operator=(const StagedCopy&) = delete;

  /// True if nothing was staged or held so far.
  bool is_unused() const noexcept { return last_key_.empty() && held_.empty(); }
  /// The key on disk of the last staged entry.
  const std::string& last_key() const noexcept { return last_key_; }
  /// Of the present segment. Empty if there is none.
  const std::string& path() const noexcept { return path_; }
  bool is_segment_full() const noexcept { return footprint_bytes(segment_) >= ingester_.segment_bytes(); }

  /// Adds the entries to the segment. Returns false if they are no sorted puts, if the last level has no gap for them,
  /// if too many files are staged, or if the storage has failed.
  bool append(const std::vector<OwnedChange>& chunk);
  /// Completes and syncs the file. Like `read_segment`, it returns false if the storage has failed.
  bool finish_segment();
  bool read_segment(RangeVisitor visit);
  /// Unlinks the file.
  void remove_segment();

  /// Returns false, and holds nothing, if the copies hold too much.
  bool hold(const std::vector<OwnedChange>& changes);
  /// Takes the first held changes, of about `bytes`. Unless `is_end`, it leaves those in the range of the next segment.
  std::vector<OwnedChange> take_held(std::size_t bytes, bool is_end);

 private:
  using Held = std::map<std::string, OwnedChange>;

  bool begin_segment(const std::string& first_key);
  bool succeeded(const rocksdb::Status& status);
  void set_file_bytes(std::uint64_t bytes) noexcept;
  OwnedChange release(Held::iterator held) noexcept;

  Ingester& ingester_;
  const StoredPartitionId name_;
  const base::ScanOrder order_;
  std::string path_;
  std::optional<rocksdb::SstFileWriter> file_;
  std::uint64_t file_bytes_ = 0;
  StorageStatistics segment_;
  std::string last_key_;
  Held held_;  ///< by the key on disk; each is newer than a staged entry with its key
};

}  // namespace dht::rocks
