// StorageWatch knows the entries in each node's storage, since it watches all writes. Clients cannot see a backup's
// entries, or whether an entry is marked as a copy of a cluster.
//
// Thread rule: that of the timeline.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <dht/storage.h>
#include <dht/testing/cluster.h>

#include "trees/tree_coverage.h"

namespace dht::testing::simulation {

/// The entry as a merge in a history has it. Its time to live says only that it ends.
inline Entry entry_of(const StoredEntry& stored) {
  Entry entry{stored.value, stored.version};
  if (stored.expires_at_ms != 0) entry.ttl = std::chrono::milliseconds(0);
  return entry;
}

class StorageWatch {
 public:
  using PartitionEntries = SimulatedDisk::Entries;
  /// By cluster and partition, as the storage names them.
  using NodeEntries = std::map<std::pair<ClusterId, PartitionId>, PartitionEntries>;

  explicit StorageWatch(TreeCoverage& coverage) noexcept : coverage_(coverage) {}

  /// Wraps the storage of a new process. The node owns the wrapper.
  void watch(const NewProcess& process);

  /// Whether the node has this version, marked as a copy of `copy_of`. A node whose join has failed marks the entries
  /// that the cluster had acknowledged. Its next join must bring only the other entries.
  bool is_marked(std::size_t place, const std::string& key, Version version, ClusterId copy_of) const;
  /// The node's own entry under this key: stored outside of the cluster `home`, and no copy of an entry there.
  std::optional<StoredEntry> own_entry(std::size_t place, ClusterId home, const std::string& key) const;
  /// The entries of a partition in the latest process at `place`, including writes that are still under way.
  const PartitionEntries& of(std::size_t place, ClusterId cluster, PartitionId partition) const;
  /// The same for all partitions. A process must have been started at the place.
  const NodeEntries& room(std::size_t place) const { return rooms_.at(place); }
  /// By place: what the last process with suspect copies has found on its disk.
  const std::map<std::size_t, NodeEntries>& after_power_cut() const noexcept { return after_power_cut_; }

 private:
  class WatchedStorage;
  class WatchedPartition;

  TreeCoverage& coverage_;
  std::map<std::size_t, NodeEntries> rooms_;  ///< by place
  const PartitionEntries empty_{};
  std::map<std::size_t, NodeEntries> after_power_cut_;
};

}  // namespace dht::testing::simulation
