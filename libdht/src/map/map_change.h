// MapChange: one change of the cluster map. It applies operations to a map, and returns the map of the next revision.
// Both maps share the records that no operation has touched. Pure: no clock, no I/O.
//
//   MapChange change(*map);
//   change.activate(node);
//   change.add_learner(7, node);
//   ClusterMap next = std::move(change).finish();
//
// Each operation states its preconditions, and asserts most of them. `finish` asserts that the new map is valid. A
// broken precondition is a bug in the caller, because the caller can look at the map first.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <dht/cluster_map.h>

namespace dht::cluster {

class MapChange {
 public:
  /// `base` must be a valid map (`violation` finds nothing).
  explicit MapChange(const ClusterMap& base);

  // Members.

  /// Adds a node in the state `joining`, whatever state `node` has. The node's id must be new. Another member may have
  /// the same name only if it is down.
  void add_joining(NodeRecord node);
  /// Removes a node that has no role in any partition, and is neither the leader, nor a voter, nor a next voter.
  void remove_node(NodeId id);
  void activate(NodeId id);      ///< joining -> active
  void begin_leave(NodeId id);   ///< active -> leaving
  void cancel_leave(NodeId id);  ///< leaving -> active
  void mark_down(NodeId id);     ///< active or leaving -> down
  void mark_active(NodeId id);   ///< down -> active

  /// Makes another active node the leader, in a new leader term. If the node is not a voter, begins a change of voters
  /// in which the node replaces the present leader. If a change of voters is already under way, the node must be one of
  /// the next voters, because a leader needs a vote after the change, too.
  void set_leader(NodeId id);
  /// Begins a new leader term of the same leader, because the leader's process was restarted. The leader must be
  /// active.
  void lead_anew();
  /// Begins a change of voters to `next`, which must contain the leader. No other such change may be under way.
  void begin_voter_change(std::vector<NodeId> next);
  /// Completes the change of voters. The map that began the change must be chosen, and the leader must be a next voter.
  void finish_voter_change();

  /// Sets a node's name, address and metadata. A new name must be free, or that of a member that is down.
  void rename(NodeId id, std::string name, Address address, std::string metadata);
  void set_zone(NodeId id, std::string zone);
  /// Every node of the map must speak `version`, which must be above the present `least_protocol`.
  void raise_protocol(std::uint16_t version);
  /// Sets the number of copies, and fixes the wanted minimum. A lower minimum holds at once. Needs kCopiesProtocol.
  void set_copies(std::uint32_t replicas, std::uint32_t minimum);
  /// Sets the number of copies. A fixed minimum must fit it.
  void set_replicas(std::uint32_t replicas);
  /// The minimum must be automatic. Every partition must have as many holders.
  void set_automatic_minimum(std::uint32_t minimum);
  /// Puts the wanted minimum into force. Every partition must have as many holders.
  void raise_minimum();
  /// Notes that the copies for a higher number are made.
  void end_raise();

  // Roles.

  /// Makes `node` a learner. It must be active and have no role in the partition. The learner's `since` is the revision
  /// of this change.
  void add_learner(PartitionId partition, NodeId node, bool has_old_copy = false);
  /// Removes `node`, which must be a learner of the partition.
  void remove_learner(PartitionId partition, NodeId node);
  /// Turns a learner into a backup in a new epoch of the same primary. The learner must have every acknowledged change.
  void promote(PartitionId partition, NodeId node);
  /// Removes the backup `node`, in a new epoch of the same primary. If the backup has a copy, the primary must be
  /// alive, or an operator must accept the loss.
  void remove_backup(PartitionId partition, NodeId node);
  /// Makes `to` the primary, in a new primary term. The old primary must have stopped, with no write pending, or
  /// be unable to open in its term. `to` must not be down, and must be a backup or a learner with every acknowledged
  /// change. `backups` are the new backups, chosen from the old backups and the old primary. All learners are removed,
  /// because they follow the old primary.
  void hand_over(PartitionId partition, NodeId to, std::vector<NodeId> backups);
  /// Makes the backup `to` the primary, in a new primary term. The old primary must be down. Of all backups whose
  /// positions are known, none may have newer changes than `to`. `backups` are the other backups that stay.
  void fail_over(PartitionId partition, NodeId to, std::vector<NodeId> backups);
  /// Begins a new primary term of the same primary, and removes all learners. This is needed if the primary has
  /// stopped, because it never serves the old epoch again. It is also needed if the primary was down, because its
  /// backups take no more changes in the old epoch.
  void reopen_primary(PartitionId partition);
  /// Makes `holder` the only holder, although it may lack acknowledged writes. New versions are above `floor`.
  void accept_suspect(PartitionId partition, NodeId holder, Version floor);
  /// Accepts the loss of the partition's entries: `to` becomes the primary in a new epoch, and begins without entries.
  /// `to` must be active and have no role in the partition. The present primary must be down, and the partition must
  /// have no backups and no learners. New versions are greater than `floor`, which must be at least the old floor.
  void begin_empty(PartitionId partition, NodeId to, Version floor);

  /// Like `begin_empty`, but `to` goes on with its old copy of the partition.
  void reopen_from_copy(PartitionId partition, NodeId to, Version floor);

  /// True if no operation was made.
  bool empty() const noexcept { return !changed_; }
  /// The map with all operations so far. Look a record up again after an operation has changed it.
  const ClusterMap& map() const noexcept { return map_; }

  /// Returns the changed map. Its revision is one higher than the revision of `base`. Asserts that the map is valid.
  ClusterMap finish() &&;

 private:
  NodeRecord& member(NodeId id);
  NodeState state_of(NodeId id) const;
  PartitionRecord& partition_record(PartitionId partition);
  static void take_over(PartitionRecord& record, NodeId primary, std::vector<NodeId> backups);

  ClusterMap base_;
  ClusterMap map_;
  bool changed_ = false;
};

/// Returns a new map for a cluster that has lost a majority of its voters and will not get them back. The cluster gets
/// the new id `cluster`. `survivor`, a member of `base`, becomes the leader and the only voter. All other members are
/// marked as down and keep their roles. A member becomes active again when it follows the new map. `wall_ms` is the
/// survivor's wall clock.
ClusterMap recover_cluster(const ClusterMap& base, ClusterId cluster, NodeId survivor, std::uint64_t wall_ms);

/// True if the primary and the backups have not changed since the partition began empty. Forced recoveries do not count
/// as changes.
bool is_as_begun(const PartitionRecord& record) noexcept;

/// True if `recovered` was recovered by force from a later state of the partition than `known`.
bool is_recovered_after(const PartitionRecord& recovered, const PartitionRecord& known) noexcept;

/// Returns a version greater than every version in a lost copy of the partition: one minute above both `wall_ms` and
/// the old floor. One minute is enough, because the members' wall clocks are assumed to differ by less.
Version floor_above(const PartitionRecord& lost, std::uint64_t wall_ms);

}  // namespace dht::cluster
