#include "node/session/table/partition_dropper.h"

#include "base/assert.h"

namespace dht::node {

void PartitionDropper::announce(ClusterId cluster, PartitionId partition) {
  std::lock_guard lock(mutex_);
  const bool is_new = under_way_.try_emplace({cluster, partition}).second;
  DHT_ASSERT(is_new);
}

void PartitionDropper::drop(ClusterId cluster, PartitionId partition) {
  const Name name{cluster, partition};
  std::unique_ptr<PartitionStorage> opened = storage_.open(cluster, partition);
  PartitionStorage& storage = *opened;
  {
    std::lock_guard lock(mutex_);
    under_way_.at(name) = std::move(opened);
  }
  // Go on in a later task: `end` closes the storage, which is not possible inside the storage's own handler.
  const auto go_on = [this, name, &storage] { sync_then_end(name, storage); };
  if (storage.drop([this, go_on](StorageWriteResult) { strand_.post(go_on); })) go_on();
}

/// After the end no crash brings the copy back, so the node may forget what it knows about it.
void PartitionDropper::sync_then_end(const Name& name, PartitionStorage& storage) {
  const auto go_on = [this, name] { end(name); };
  if (storage.sync(SyncPurpose::role, [this, go_on](StorageWriteResult) { strand_.post(go_on); })) go_on();
}

void PartitionDropper::drop_after_barrier(ClusterId cluster, PartitionId partition) {
  if (!barrier_) return drop(cluster, partition);
  barrier_([this, cluster, partition] { drop(cluster, partition); });
}

void PartitionDropper::close_quietly(ClusterId cluster, PartitionId partition,
                                     std::unique_ptr<PartitionStorage> storage) {
  to_close_.emplace_back(Name{cluster, partition}, std::move(storage));
  throttle_.wake();
}

std::optional<CopyThrottle::Chunk> PartitionDropper::close_next() {
  if (to_close_.empty()) return std::nullopt;
  const auto [cluster, partition] = to_close_.front().first;
  to_close_.pop_front();
  drop(cluster, partition);
  return CopyThrottle::Chunk{.load = 1};
}

bool PartitionDropper::is_under_way(ClusterId cluster, PartitionId partition) const {
  std::lock_guard lock(mutex_);
  return under_way_.contains({cluster, partition});
}

void PartitionDropper::end(const Name& name) {
  // Close the storage before its name is erased, because the partition may be opened again after that. Close it without
  // the lock, because closing may wait for a handler.
  std::unique_ptr<PartitionStorage> closing;
  {
    std::lock_guard lock(mutex_);
    closing = std::move(under_way_.at(name));
  }
  closing.reset();
  std::lock_guard lock(mutex_);
  under_way_.erase(name);
}

}  // namespace dht::node
