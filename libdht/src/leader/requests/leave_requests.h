// LeaveRequests: the requests of members that want to leave the cluster. They leave together, so that none gets the
// copies of another. Each gives its partitions away and is then removed from the map. The leader answers its call when
// every living member has the map without it.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "leader/leader_context.h"
#include "map/map_change.h"

namespace dht::cluster {

class LeaveRequests {
 public:
  /// Adds a node's request to leave. The node's call is in `WaitingCalls` already.
  void ask(NodeId node, const LeaderContext& context);
  /// Takes a newer map. Adds the members that the map lists as leaving. Notes which leaving members it no longer lists.
  void adopt(const ClusterMap& map, Instant now);

  /// Begins the leaves. Cancels a leave if the others are too few, or fail the check of room that it has asked for.
  void begin(const LeaderContext& context, MapChange& change);
  /// Removes the leaving members that have no partition and no vote any more.
  void remove(const LeaderContext& context, MapChange& change) const;

  void answer(const LeaderContext& context);
  void report(const ClusterMap& map, Instant now, std::vector<JoinLeaveProgress>& reports) const;

 private:
  struct Leave {
    NodeId node{};
    std::string name{};
    Instant begun{};
    std::uint64_t total = 0;               ///< partitions that had the member as primary at the beginning
    std::optional<Revision> removed_at{};  ///< the first map revision without this member
  };

  Leave* find(NodeId node);

  std::vector<Leave> queue_;  ///< in order of arrival
};

}  // namespace dht::cluster
