// RetainedCopies: the copies that this node keeps although the map gives it no role for them.
//
// An *old copy* stays on the disk of a member that stops or returns, because the leader may use it again. The copy of a
// short partition stays in memory, too. A *kept copy* has the entries of which a leaving member was the primary; the
// node takes them along (founding_copy.h). A damaged member keeps all its copies until an operator replaces its
// directory.
//
// Thread rule: on the strand. Methods that get a slot run under its lock.
#pragma once

#include <optional>

#include "node/session/table/partition_table.h"

namespace dht::node {

class RetainedCopies {
 public:
  RetainedCopies(PartitionTable& table, PartitionDropper& drops) : table_(table), drops_(drops) {}

  /// Call this after a restart, and when the map lists this node as down.
  void note_absence();
  /// Call this with true if this process will soon end and start again. From then on, copies that the map takes from
  /// this node stay on its disk. Call it with false if the process continues.
  void expect_stop(bool expected);
  bool is_about_to_stop() const noexcept { return is_about_to_stop_; }
  /// For a replica that has lost its role. Returns true if it stays as an old copy. If no primary is alive, the copy
  /// may be the last one. An old copy stays until `drop_old_copies`, however long it waits for its turn.
  bool retain(Replica& replica, const ClusterMap& map, ReplicaActions& effects);
  bool is_old_copy(const PartitionSlot& slot, const ClusterMap& map, PartitionId partition) const;
  /// Drops old copies of partitions that have all their copies, after nothing has moved for a while. Called regularly.
  void drop_old_copies(Instant now);

  /// Moves the storage of a drained primary to `slot.kept`. The storage must be idle.
  static void keep(PartitionSlot& slot);
  void drop_kept(PartitionId partition);
  void drop_all_kept();
  /// For a node that has left: drops all replicas but the primaries, because a later join would find them outdated.
  void drop_followers();

  /// Call this for each new map, before the replicas follow it.
  void note_map(const ClusterMap& before, const ClusterMap& map);
  /// For a node that has left. A force-removed node may have the only copy of an entry.
  bool is_force_removed() const;
  bool has_seen_loss() const noexcept { return has_seen_loss_; }
  /// For a node that has left and serves no clients. Returns false unless the cluster certainly has the kept entries.
  bool try_forgo_private_copy();
  bool needs_private_copy() const noexcept { return needs_private_copy_; }

 private:
  PartitionTable& table_;
  PartitionDropper& drops_;
  bool may_have_old_copies_ = false;
  /// True until two leases after this node's return. Until then, keep the copies that the map takes away, because the
  /// reason may be the node's absence. Later, drop such copies, or the leader would use them instead of the planned
  /// ones.
  bool keeps_what_it_loses_ = false;
  bool is_about_to_stop_ = false;
  bool is_removed_early_ = false;  ///< this node was force-removed during its leave
  bool has_seen_loss_ = false;     ///< the cluster has accepted a loss since this node was last active
  bool needs_private_copy_ = true;
  std::optional<Instant> back_since_;     ///< the time at which this node had a lease again
  std::optional<Instant> settled_since_;  ///< since this time no copy is missing or moving
  std::optional<Instant> quiet_since_;    ///< since this time no copy is moving
};

}  // namespace dht::node
