// PartitionDropper: drops the entries of partitions that this node no longer holds. A storage must not be open twice.
// So this node cannot get such a partition again before the drop has ended.
//
// Thread rule: call `announce` and `is_under_way` from any thread, and the other methods on the strand.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include <dht/function.h>
#include <dht/scheduler.h>
#include <dht/storage.h>

#include "node/join/copy_throttle.h"

namespace dht::node {

class PartitionDropper {
 public:
  PartitionDropper(Storage& storage, Scheduler& strand) : storage_(storage), strand_(strand) {}
  PartitionDropper(const PartitionDropper&) = delete;
  PartitionDropper& operator=(const PartitionDropper&) = delete;

  /// `barrier` calls its argument on the strand when the node's present map is on disk. Call this before the node
  /// starts.
  void set_barrier(Function<void(Function<void()>)> barrier) { barrier_ = std::move(barrier); }

  /// Announces a drop: from now on, nobody else may open the partition. After this call, close the partition's storage,
  /// then call `drop`.
  void announce(ClusterId cluster, PartitionId partition);
  /// Opens the partition for the last time and drops its entries.
  void drop(ClusterId cluster, PartitionId partition);
  /// Calls `drop` after the barrier, and never if the node stops first.
  void drop_after_barrier(ClusterId cluster, PartitionId partition);
  /// Closes `storage` and calls `drop`, but later and with pauses between partitions. Closing a storage in memory frees
  /// all its entries, so clients would wait long if many were closed in one step.
  void close_quietly(ClusterId cluster, PartitionId partition, std::unique_ptr<PartitionStorage> storage);
  /// True from `announce` until the drop is durable.
  bool is_under_way(ClusterId cluster, PartitionId partition) const;

 private:
  using Name = std::pair<ClusterId, PartitionId>;
  std::optional<CopyThrottle::Chunk> close_next();
  void sync_then_end(const Name& name, PartitionStorage& storage);
  void end(const Name& name);

  Storage& storage_;
  Scheduler& strand_;
  Function<void(Function<void()>)> barrier_;
  mutable std::mutex mutex_;
  std::map<Name, std::unique_ptr<PartitionStorage>> under_way_;  ///< the storage is null until `drop` is called
  std::deque<std::pair<Name, std::unique_ptr<PartitionStorage>>> to_close_;  ///< on the strand
  CopyThrottle throttle_{strand_, [this] { return close_next(); }};
};

}  // namespace dht::node
