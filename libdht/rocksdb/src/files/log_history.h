// LogHistory, ReplayLimit: find writes that are missing before or between the batches in RocksDB's logs.
//
// Each write takes the next sequence number, and the MANIFEST has the last number that is in a table file. RocksDB
// compares neither, so it replays its logs across a gap. A gap has one of two causes:
// - The disk has lost synced bytes. The directory is damaged.
// - A power cut has kept later unsynced bytes and lost earlier ones. The history then ends at the gap.
//
// An ingestion takes no sequence number. So the log gets a *witness* of it: the file's last key, as log data.
//
// Thread rule: one thread. Each object serves one opening of a database, and must outlive the database.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <rocksdb/types.h>
#include <rocksdb/wal_filter.h>

namespace dht::rocks {

/// What the batches in the logs prove.
struct LogFindings {
  /// The last write in the table files.
  rocksdb::SequenceNumber flushed = 0;
  /// A sync number that has been durable, like the number in the file `synced`.
  std::uint64_t synced = 0;
  /// Describes a gap that no power cut explains.
  std::optional<std::string> damage{};
  /// Of the ingestions after `flushed`. No compaction can have removed these keys.
  std::vector<std::string> witnesses{};
};

/// Notes all batches, and replays none.
class LogHistory final : public rocksdb::WalFilter {
 public:
  const char* Name() const override { return "dht.LogHistory"; }
  WalProcessingOption LogRecordFound(unsigned long long log_number, const std::string& log_path,
                                     const rocksdb::WriteBatch& batch, rocksdb::WriteBatch* changed,
                                     bool* is_changed) override;

  /// `flushed` is the latest sequence number of the opened database. `are_logs_ordered` says that the writer has synced
  /// each log before it wrote the next one.
  LogFindings findings(rocksdb::SequenceNumber flushed, bool are_logs_ordered) const;

 private:
  /// Batches of one log without a gap between them.
  struct Run {
    std::filesystem::path log;
    rocksdb::SequenceNumber first = 0;
    rocksdb::SequenceNumber last = 0;
  };

  std::vector<Run> runs_;
  std::multimap<rocksdb::SequenceNumber, std::string> witnesses_;  ///< by the first number of their batch
  std::uint64_t last_sync_number_ = 0;
};

/// Ends the replay at the first gap.
class ReplayLimit final : public rocksdb::WalFilter {
 public:
  explicit ReplayLimit(rocksdb::SequenceNumber flushed) noexcept : last_(flushed) {}

  const char* Name() const override { return "dht.ReplayLimit"; }
  WalProcessingOption LogRecordFound(unsigned long long log_number, const std::string& log_path,
                                     const rocksdb::WriteBatch& batch, rocksdb::WriteBatch* changed,
                                     bool* is_changed) override;

  /// The path of the log in which the replay has ended at a gap. Empty if there was no gap.
  const std::string& log_with_gap() const noexcept { return log_with_gap_; }

 private:
  rocksdb::SequenceNumber last_;
  std::string log_with_gap_;
};

}  // namespace dht::rocks
