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
  return !lacks_hard_links_ && !database_.damage().is_found() && meter_.has_room_to_stage();
}

void Ingester::announce(StoredPartitionId partition) {
  const std::lock_guard lock(mutex_);
  ingesting_.insert(partition);
}

bool Ingester::is_ingesting(StoredPartitionId partition) const {
  const std::lock_guard lock(mutex_);
  return ingesting_.contains(partition);
}

bool Ingester::ingest(StoredPartitionId partition, const std::string& path) {
  const rocksdb::Status status = ingest_after_compaction(path);
  if (status.IsNotSupported() || has_errno(status, EPERM) || has_errno(status, ENOSYS)) {
    lacks_hard_links_ = true;
  } else if (status.IsIOError() && !status.IsNoSpace() && !has_errno(status, EDQUOT) && !lacks_descriptors(status)) {
    database_.failure().fail(status, "cannot store a copy");
  }
  was_refused_ = !status.ok();
  const std::lock_guard lock(mutex_);
  ingesting_.erase(ingesting_.find(partition));
  return status.ok();
}

/// The learner is silent meanwhile, so the wait is short. After a wait in vain, further files do not wait.
rocksdb::Status Ingester::ingest_after_compaction(const std::string& path) {
  constexpr std::chrono::milliseconds kPause{100};
  constexpr int kMostPauses = 5;
  for (int pauses = 0;; ++pauses) {
    std::uint64_t compactions = 0;
    database_.rocks().GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &compactions);
    rocksdb::Status status = database_.ingest(path);
    if (!status.IsTryAgain() || compactions == 0 || was_refused_ || pauses == kMostPauses || !threads_.pause(kPause))
      return status;
  }
}

}  // namespace dht::rocks
