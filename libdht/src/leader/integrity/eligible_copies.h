// EligibleTakeover: lets an old copy take over a short partition whose only holder is down, as Kafka's eligible leader
// replicas do.
//
// A short partition acknowledges no write. So the copies of its last backups have every acknowledged write, and are
// *eligible*. The map does not name them, and no single member sees every map. So each member works them out from the
// maps that it gets, stores them, and reports them. The leader needs one such report, and a sound copy.
// tests/sim/model/eligible_copies.py checks these rules. In any doubt the partition waits for an operator.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <set>
#include <vector>

#include "leader/leader_context.h"
#include "map/map_change.h"

namespace dht::cluster {

/// Updates `known`, which is in ascending order of partition, to the later `map`. Returns true if it has changed.
bool follow_eligible_copies(const ClusterMap& before, const ClusterMap& map, std::vector<wire::EligibleCopies>& known);

/// The active members with a sound, eligible copy of a partition without backups. Empty if another old copy is newer.
/// All running members must have reported since the primary could last change their copies.
std::vector<NodeId> find_eligible_members(PartitionId partition, const LeaderContext& context, const ClusterMap& map);

class EligibleTakeover {
 public:
  /// Call this after the learners of a primary that is down are removed. The members in `unfit` take nothing over.
  /// As in a failover, an outlier takes over only if no other copy can, and only after `patience` with a durable
  /// primary.
  void take_over(const LeaderContext& context, const std::set<NodeId>& unfit, Duration patience, MapChange& change);
  bool awaits_reports() const noexcept { return awaits_reports_; }

 private:
  NodeId missing_;              ///< the only member that is down, if the minimum is above one
  Revision missing_since_ = 0;  ///< an older report may list a copy that this member has changed since
  bool awaits_reports_ = false;
};

}  // namespace dht::cluster
