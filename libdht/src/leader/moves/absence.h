// Absence: a durable member has stopped or cannot be reached, but may return with its copies. For a while the leader
// does not replace these copies.
//
// Thread rule: pure functions, called by the leader.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "leader/moves/move_inputs.h"

namespace dht::cluster {

struct AbsenceLimits {
  Duration patience{};  ///< how long to wait for an absent member; zero for no waiting
  /// The length of a lease. A member that was not marked as down stays absent for at least this long, even if it seems
  /// alive.
  Duration lease{};
};

/// Notes which members become absent, and which return. `next` is the map that follows `chosen`. A durable member
/// becomes absent if `next` lists it as down, or takes a copy from it because the member is silent or about to stop.
void note_absences(const ClusterMap& chosen, const ClusterMap& next, const MoveInputs& inputs,
                   const AbsenceLimits& limits);

/// For a new leader, which does not know from which partitions the members that are down were removed. It assumes all
/// that lack a copy, unless the former leader had begun to replace these copies.
void inherit_absences(const ClusterMap& map, const MoveInputs& inputs, const AbsenceLimits& limits);

/// Updates `TrackedMember::released_at`. `next` is the map that follows `chosen`.
void note_released_copies(const ClusterMap& chosen, const ClusterMap& next, MemberTracker& members);

/// The members that are absent or about to stop, and until when the leader waits for each.
class AwaitedMembers {
 public:
  AwaitedMembers(const ClusterMap& map, const MoveInputs& inputs, const AbsenceLimits& limits);

  /// If an awaited member holds the partition, or held it before its absence, returns the end of the wait. Until then
  /// the partition gets no new copies. Otherwise returns nullopt.
  std::optional<Instant> until(PartitionId partition, const PartitionRecord& record) const;

 private:
  std::map<NodeId, Instant> by_node_;
  std::map<PartitionId, Instant> by_former_partition_;
};

/// True if `map` lists the node as down, and the leader has waited `patience` for its return.
bool is_overdue(NodeId node, const ClusterMap& map, const MemberTracker& members, Instant now, Duration patience);

/// Returns the nodes that are down and will not come back, because a living member has their name.
std::set<NodeId> replaced_nodes(const ClusterMap& map);

}  // namespace dht::cluster
