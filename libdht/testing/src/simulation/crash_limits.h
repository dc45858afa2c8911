// CrashLimits decides which crashes a cluster in memory promises to survive. With three members or more, one may
// crash. Any other crash may cost the majority of the voters, and the cluster then needs a recovery.
//
// A majority may have accepted a map with other voters that nobody has seen yet. So it is not enough that a majority of
// the known voters is left:
// - No dead member may still be up in the map: the leader could make it a voter.
// - A leave or a forget may make the leader the only voter. While the leader leaves, any member may become that.
//   Such a member may crash only if there have been three members for a while.
//
// Thread rule: one object, one thread.
#pragma once

#include <optional>
#include <set>

#include <dht/node.h>

namespace dht::testing::simulation {

class CrashLimits {
 public:
  /// `memory`: after this time a proposer knows whether its map was chosen.
  explicit CrashLimits(Duration memory) noexcept : memory_(memory) {}

  /// Call this often. `leader`: the leader's status, or null if there is none. `leaves`: the leader is about to leave.
  void look(Instant now, const NodeStatus* leader, bool leaves);
  /// Whether the cluster survives the crash of `victim`. `newest`: the newest map that any of the `running` nodes has.
  /// `leader_leaves`: its leader may be about to leave.
  bool bears(Instant now, const ClusterMap& newest, bool leader_leaves, const std::set<NodeId>& running,
             NodeId victim) const;

 private:
  Duration memory_;
  /// Since this moment three members hold a lease, three are voters, and no voters are changing. A leaving leader does
  /// not count.
  std::optional<Instant> ample_since_;
  std::optional<Instant> last_leave_;  ///< when a leader was last seen to be leaving
};

}  // namespace dht::testing::simulation
