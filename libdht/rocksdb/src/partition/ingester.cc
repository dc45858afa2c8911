#include "partition/ingester.h"

#include <algorithm>
#include <cerrno>
#include <chrono>

namespace dht::rocks {

std::uint64_t Ingester::segment_bytes() const noexcept {
  const std::uint64_t bytes = std::min<std::uint64_t>(options_.write_buffer_size, base::kUsualWriteBufferBytes);
  if (!meter_.usage()) return bytes;
  // A full disk can compact only small files.
  return meter_.levels().file_sizes({.table_file_bytes = bytes}, 0).table_file_bytes;
}

bool Ingester::can_stage() const noexcept {
  return !is_unsupported_ && !database_.damage().is_found() && meter_.has_room_to_stage();
}

bool Ingester::is_ingesting(StoredPartitionId partition) const {
  const std::lock_guard lock(mutex_);
  return ingesting_.contains(partition);
}

bool Ingester::ingest(StoredPartitionId partition, const std::string& path, Function<bool()> is_open) {
  // A compaction may be in the way. The learner is silent meanwhile, so the wait is short, and not repeated in vain.
  constexpr std::chrono::milliseconds kPause{100};
  constexpr int kMostPauses = 5;
  rocksdb::Status status;
  for (int pauses = 0;; ++pauses) {
    std::uint64_t compactions = 0;
    database_.rocks().GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &compactions);
    status = try_ingest(partition, path, is_open);
    if (!status.IsTryAgain() || compactions == 0 || was_refused_ || pauses == kMostPauses || !threads_.pause(kPause))
      break;
  }
  // File systems and security modules refuse a hard link in different ways.
  if (status.IsNotSupported() || has_errno(status, EPERM) || has_errno(status, EACCES) || has_errno(status, ENOSYS)) {
    is_unsupported_ = true;
  } else if (status.IsIOError() && !status.IsNoSpace() && !has_errno(status, EDQUOT) && !lacks_descriptors(status)) {
    database_.failure().fail(status, "cannot store a copy");
  }
  if (!status.IsAborted()) was_refused_ = !status.ok();
  return status.ok();
}

rocksdb::Status Ingester::try_ingest(StoredPartitionId partition, const std::string& path, Function<bool()>& is_open) {
  std::unique_lock lock(mutex_);
  const auto noted = ingesting_.insert(partition);
  lock.unlock();
  rocksdb::Status status = is_open() ? database_.ingest(path) : rocksdb::Status::Aborted();
  lock.lock();
  ingesting_.erase(noted);
  return status;
}

}  // namespace dht::rocks
