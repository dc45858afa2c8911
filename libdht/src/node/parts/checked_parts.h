// CheckedParts: wraps a program's own storage and partitioner in their checks. libdht's parts stay as they are.
//
// Thread rule: `find_unlisted` and `end_start` in the node's constructor; all else from any thread.
#pragma once

#include <optional>
#include <utility>

#include <dht/node.h>

#include "node/parts/checked_partitioner.h"
#include "node/parts/checked_storage.h"
#include "storage/built_in.h"

namespace dht::node {

class CheckedParts {
 public:
  /// `parts` must have a storage and a partitioner.
  CheckedParts(NodeParts parts, const NodeOptions& options) : unchecked_(std::move(parts)), rules_(options.log) {
    if (!detail::BuiltInStorage::is_marked(*unchecked_.storage))
      storage_.emplace(*unchecked_.storage, rules_, options.max_memory_bytes);
    if (unchecked_.partitioner->name() != kHashSlotPartitionerName)
      partitioner_.emplace(*unchecked_.partitioner, rules_);
  }

  NodeParts parts() {
    NodeParts parts = unchecked_;
    if (storage_) parts.storage = &*storage_;
    if (partitioner_) parts.partitioner = &*partitioner_;
    return parts;
  }
  // See CheckedStorage.
  void find_unlisted(const ClusterMap& map, NodeId self) {
    if (storage_) storage_->find_unlisted(map, self);
  }
  void end_start() {
    if (storage_) storage_->end_start();
  }
  /// Call this while the node has no cluster, and joins none. `provisional` is the cluster of its table.
  void check_waiting_node(ClusterId provisional) {
    const Membership* const membership = unchecked_.membership;
    if (membership == nullptr || membership->map()->cluster == provisional ||
        !membership->may_serve(unchecked_.scheduler->now()))
      return;
    rules_.report(
        "the program's membership breaks its contract: it holds a lease in a cluster, but has not called "
        "MembershipCallbacks::enter, so the node serves nothing. A wrapper must forward every callback");
  }
  const std::optional<CheckedPartitioner>& partitioner() const noexcept { return partitioner_; }

 private:
  const NodeParts unchecked_;
  BrokenRules rules_;
  std::optional<CheckedStorage> storage_;
  std::optional<CheckedPartitioner> partitioner_;
};

}  // namespace dht::node
