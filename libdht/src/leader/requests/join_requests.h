// JoinRequests: the nodes that are joining the cluster. The steps of a join:
// 1. The node asks to join. The leader checks the node's name and settings.
// 2. The map lists the node as joining while the node copies its entries into the cluster.
// 3. The node asks to be activated, and gets its share of the partitions.
// 4. The join is complete when no partition has to move and every living member has the newest map.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "leader/leader_context.h"
#include "map/map_change.h"

namespace dht::cluster {

class JoinRequests {
 public:
  explicit JoinRequests(std::uint64_t max_clock_skew_ms) : max_clock_skew_ms_(max_clock_skew_ms) {}

  // These functions handle calls of nodes. Each call is in `WaitingCalls` already, and may be answered immediately.

  void ask(const wire::Call& call, std::uint64_t wall_ms, const LeaderContext& context);
  void ask_activation(NodeId node, const LeaderContext& context);
  void give_up(NodeId node, const LeaderContext& context);

  /// While closed, the leader refuses new nodes. Nodes that the map already lists as joining can still complete their
  /// join.
  void set_closed(bool closed) { closed_ = closed; }
  bool knows(NodeId node) const { return joins_.contains(node); }
  /// Adds the nodes that a newer map lists as joining.
  void adopt(const ClusterMap& map, Instant now);

  /// Answers the `abandon` calls of nodes that are no longer joining. Call this before `admit`, so that such a node can
  /// join again.
  void close_abandoned(const LeaderContext& context);

  // Call these functions in this order for each map change. Call `MoveDriver::finish` before `admit`.

  void remove_failed(const LeaderContext& context, MapChange& change) const;
  void activate(MapChange& change) const;
  void admit(const LeaderContext& context, MapChange& change);

  /// Returns the members that ask to join again, because their earlier join failed after the activation or they do not
  /// remember it. Such a member gets no partition. It is removed from the map before it can join again.
  std::set<NodeId> starting_over(const ClusterMap& map) const;
  /// Notes for each new member how many partitions it will get by the plan. Does this once for each member.
  void count_moves(const ClusterMap& next, const std::map<NodeId, std::uint64_t>& moves_left);

  /// True if the next `answer` depends on its argument `quiet`.
  bool awaits_quiet(const WaitingCalls& waiting) const;
  /// Answers the calls that are due. `quiet` means: no move is planned or running, and all living members have the
  /// newest map.
  void answer(const LeaderContext& context, bool quiet);
  void report(const std::map<NodeId, std::uint64_t>& moves_left, Instant now,
              std::vector<JoinLeaveProgress>& reports) const;

 private:
  struct Join {
    NodeRecord node{};
    ClusterId from{};
    Instant begun{};
    bool wanted = false;      ///< the node has asked to join and has no answer yet
    bool activating = false;  ///< the node has asked to be activated
    bool given_up = false;    ///< the node has cancelled its join, and must be removed from the map
    std::uint64_t total = 0;  ///< partitions that the node will get by the first plan
  };

  static void refuse(Join& join, wire::Answer answer, const LeaderContext& context);
  static void answer_listed(Join& join, const LeaderContext& context);
  void answer_activations(const LeaderContext& context) const;
  static void answer_settled(const LeaderContext& context, bool quiet);
  void forget_finished(const LeaderContext& context, bool quiet);

  std::uint64_t max_clock_skew_ms_;
  bool closed_ = false;
  std::map<NodeId, Join> joins_;
};

}  // namespace dht::cluster
