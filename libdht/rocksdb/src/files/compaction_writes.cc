#include "files/compaction_writes.h"

#include <algorithm>

namespace dht::rocks {

void CompactionWrites::OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& file) {
  if (file.reason != rocksdb::TableFileCreationReason::kCompaction) return;
  const std::lock_guard lock(mutex_);
  announced_.insert(file.file_path);
}

bool CompactionWrites::claim(const std::string& path) {
  const std::lock_guard lock(mutex_);
  return announced_.erase(path) != 0;
}

void CompactionWrites::set_limit(std::uint64_t bytes_per_s) {
  const std::lock_guard lock(mutex_);
  bytes_per_s_ = bytes_per_s;
  if (bytes_per_s != 0) return;
  pacer_ = {};
  lifted_.notify_all();
}

void CompactionWrites::admit(std::uint64_t bytes) {
  std::unique_lock lock(mutex_);
  if (bytes_per_s_ == 0) return;
  const Clock::time_point now = Clock::now();
  const Clock::time_point turn = std::max(pacer_.next_at, now);
  pacer_.charge(bytes, bytes_per_s_, now);
  lifted_.wait_until(lock, turn, [this] { return bytes_per_s_ == 0; });
}

}  // namespace dht::rocks
