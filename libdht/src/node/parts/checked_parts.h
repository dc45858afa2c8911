// CheckedParts: wraps a program's own storage and partitioner in their checks. libdht's parts stay as they are.
//
// Thread rule: `find_unlisted` and `end_start` in the node's constructor; all else from any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include <dht/node.h>
#include <dht/partitioner.h>

#include "node/parts/broken_rules.h"
#include "node/parts/checked_storage.h"
#include "storage/built_in.h"

namespace dht::node {

/// Keeps the results of a program's own partitioner within the table.
/// Thread rule: any thread.
class CheckedPartitioner final : public Partitioner {
 public:
  CheckedPartitioner(const Partitioner& inner, BrokenRules& rules) : inner_(inner), rules_(rules) {}

  /// False if the key has no partition. The node refuses it, because a corrected partitioner would not find it.
  bool places(std::string_view key, std::uint32_t partitions) const {
    if (inner_.partition_of(key, partitions) < partitions) return true;
    rules_.report(fmt::format(
        "the partitioner \"{}\" breaks its contract: partition_of must return less than the number of partitions, {}. "
        "Requests for such keys fail as invalid, and change nothing. Correct the partitioner",
        name(), partitions));
    return false;
  }

  std::string_view name() const noexcept override { return inner_.name(); }
  PartitionId partition_of(std::string_view key, std::uint32_t partitions) const noexcept override {
    return inner_.partition_of(key, partitions) % partitions;
  }

 private:
  const Partitioner& inner_;
  BrokenRules& rules_;
};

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
