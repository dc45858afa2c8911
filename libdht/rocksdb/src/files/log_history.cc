#include "files/log_history.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <rocksdb/write_batch.h>
#include <unistd.h>

#include "files/file_handle.h"
#include "files/sync_number_file.h"
#include "layout.h"

namespace dht::rocks {
namespace {

constexpr std::size_t kSequenceBytes = 8;

/// A batch begins with the sequence number of its first write, in little-endian order.
rocksdb::SequenceNumber first_sequence_of(std::string_view batch) noexcept {
  rocksdb::SequenceNumber sequence = 0;
  for (std::size_t i = kSequenceBytes; i-- > 0;)
    sequence = sequence << 8U | static_cast<unsigned char>(batch[i]);
  return sequence;
}

/// False if RocksDB has skipped bytes of this log before it found the batch.
bool log_begins_with(const std::filesystem::path& log, rocksdb::SequenceNumber first) {
  constexpr off_t kRecordHeaderBytes = 7;
  const FileHandle file(::open(log.c_str(), O_RDONLY | O_CLOEXEC));
  std::array<char, kSequenceBytes> bytes{};
  return file && ::pread(file.number(), bytes.data(), bytes.size(), kRecordHeaderBytes) == std::ssize(bytes) &&
         first_sequence_of({bytes.data(), bytes.size()}) == first;
}

/// Also looks at the logs in which no batch was found. A name is a number with at least six digits.
bool is_oldest_log(const std::filesystem::path& log) {
  const auto age_of = [](const std::filesystem::path& file) {
    return std::pair(file.filename().native().size(), file.filename());
  };
  std::error_code error;
  for (std::filesystem::directory_iterator at(log.parent_path(), error), end; !error && at != end;
       at.increment(error)) {
    if (at->path().extension() == ".log" && age_of(at->path()) < age_of(log)) return false;
  }
  return !error;
}

class BatchReader final : public rocksdb::WriteBatch::Handler {
 public:
  void Put(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
    if (key.ToStringView() == kSyncKey) number_ = parse_number_value(value.ToStringView()).value_or(0);
  }
  rocksdb::Status DeleteRangeCF(std::uint32_t /*family*/, const rocksdb::Slice& /*begin*/,
                                const rocksdb::Slice& /*end*/) override {
    return rocksdb::Status::OK();
  }
  void LogData(const rocksdb::Slice& witness) override { witnesses_.push_back(witness.ToString()); }
  const std::vector<std::string>& witnesses() const noexcept { return witnesses_; }
  /// The sync number, or zero if the batch has none.
  std::uint64_t number() const noexcept { return number_; }

 private:
  std::uint64_t number_ = 0;
  std::vector<std::string> witnesses_;
};

}  // namespace

LogHistory::WalProcessingOption LogHistory::LogRecordFound(unsigned long long /*log_number*/,
                                                           const std::string& log_path,
                                                           const rocksdb::WriteBatch& batch,
                                                           rocksdb::WriteBatch* /*changed*/, bool* /*is_changed*/) {
  const rocksdb::SequenceNumber first = first_sequence_of(batch.Data());
  if (runs_.empty() || runs_.back().log.native() != log_path || runs_.back().last + 1 != first)
    runs_.push_back({.log = log_path, .first = first});
  runs_.back().last = first + batch.Count() - 1;
  BatchReader finder;
  if (batch.Iterate(&finder).ok()) last_sync_number_ = std::max(last_sync_number_, finder.number());
  for (const std::string& witness : finder.witnesses())
    witnesses_.emplace(first, witness);
  return WalProcessingOption::kIgnoreCurrentRecord;
}

LogFindings LogHistory::findings(rocksdb::SequenceNumber flushed, bool are_logs_ordered) const {
  LogFindings found{.flushed = flushed,
                    .synced = last_sync_number_ - std::min(last_sync_number_, kMostNumbersOfOneSync)};
  for (auto witness = witnesses_.upper_bound(flushed); witness != witnesses_.end(); ++witness)
    found.witnesses.push_back(witness->second);
  rocksdb::SequenceNumber last = flushed;
  for (const Run& run : runs_) {
    if (run.first <= last + 1) {
      last = std::max(last, run.last);
      continue;
    }
    // An empty batch is no write. RocksDB puts one into a new log during a recovery.
    if (run.last < run.first || !log_begins_with(run.log, run.first)) continue;
    const bool is_oldest = is_oldest_log(run.log);
    if (!is_oldest && !are_logs_ordered) continue;
    found.damage =
        fmt::format("writes before the log {} are missing, because {}", run.log.filename().string(),
                    is_oldest ? "the MANIFEST is incomplete or an older log is gone" : "an older log is incomplete");
    break;
  }
  return found;
}

ReplayLimit::WalProcessingOption ReplayLimit::LogRecordFound(unsigned long long /*log_number*/,
                                                             const std::string& log_path,
                                                             const rocksdb::WriteBatch& batch,
                                                             rocksdb::WriteBatch* /*changed*/, bool* /*is_changed*/) {
  const rocksdb::SequenceNumber first = first_sequence_of(batch.Data());
  if (first > last_ + 1) {
    if (log_with_gap_.empty()) log_with_gap_ = log_path;
    return WalProcessingOption::kStopReplay;
  }
  last_ = std::max(last_, first + batch.Count() - 1);
  return WalProcessingOption::kContinueProcessing;
}

}  // namespace dht::rocks
