// CompactionWrites: tells which new files are written by a compaction, and limits the rate and space of these writes.
//
// A file's I/O priority does not tell a compaction from a flush: while writes stall, RocksDB gives both the same.
// RocksDB's own rate limiter would slow flushes down, too, and can stop for good before 8.7.
//
// Thread rule: may be used from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <set>
#include <string>

#include <rocksdb/listener.h>

#include "base/accounting/pacer.h"

namespace dht::rocks {

class CompactionWrites final : public rocksdb::EventListener {
 public:
  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& file) override;
  /// True if a compaction creates this file. Call it once, when the file is created.
  bool claim(const std::string& path);

  /// Zero lifts the limit, and ends all waits.
  void set_limit(std::uint64_t bytes_per_s);
  /// Call this before a compaction writes `bytes`. Waits as long as the limit demands.
  void admit(std::uint64_t bytes);

  void OnCompactionCompleted(rocksdb::DB* /*database*/, const rocksdb::CompactionJobInfo& job) override {
    if (job.status.IsNoSpace()) has_lacked_space_ = true;
  }
  /// True if a compaction that RocksDB has planned found no space since the last call.
  bool take_lack_of_space() noexcept { return has_lacked_space_.exchange(false); }
  /// Only a StepwiseCompaction gets the reserve. RocksDB keeps the output of its own failed compaction for a second,
  /// and the log needs the reserve meanwhile.
  void allow_reserve(bool allows) noexcept { may_use_reserve_ = allows; }
  bool may_use_reserve() const noexcept { return may_use_reserve_; }

 private:
  using Clock = std::chrono::steady_clock;

  std::atomic<bool> has_lacked_space_ = false;
  std::atomic<bool> may_use_reserve_ = false;
  std::mutex mutex_;
  std::condition_variable lifted_;
  std::set<std::string> announced_;
  std::uint64_t bytes_per_s_ = 0;
  base::Pacer<Clock::time_point> pacer_;
};

}  // namespace dht::rocks
