#include "disk_log.h"

namespace dht::testing {

storage::BatchNumber DiskLog::add(const StoredPartitionId& partition) {
  calls_.push_back({partition, written_ + 1});
  return newest();
}

bool DiskLog::write() {
  if (newest() <= written_) return false;
  ++written_;
  return true;
}

std::vector<StoredPartitionId> DiskLog::sync(storage::BatchNumber batch) {
  durable_ = batch;
  std::vector<StoredPartitionId> synced;
  for (; !calls_.empty() && calls_.front().batch <= batch; calls_.pop_front())
    synced.push_back(calls_.front().partition);
  return synced;
}

std::vector<StoredPartitionId> DiskLog::lose_tail(std::uint64_t random) {
  written_ = durable_ + random % (written_ - durable_ + 1);
  std::vector<StoredPartitionId> lost;
  for (; newest() > written_; calls_.pop_back())
    lost.push_back(calls_.back().partition);
  return lost;
}

}  // namespace dht::testing
