// The automatic minimum of copies follows the members. It is 2 from the moment when three members have each partition.
// It falls to 1 only if a member goes for good and fewer than three running members remain, if the cluster keeps fewer
// than three copies, or if a member does not sync. A member that is merely down never lowers it, because the writes of
// that time would be lost with one disk.
//
// Thread rule: pure functions, called by the leader.
#pragma once

#include "leader/leader_context.h"
#include "map/map_change.h"

namespace dht::cluster {

/// Does nothing if the minimum is fixed. Call this after all other changes of members and roles.
void fit_automatic_minimum(const LeaderContext& context, MapChange& change);

/// Lowers an automatic minimum if too few running members stay. Call this when a leave begins, or for a forget.
void fit_minimum_to_departure(const LeaderContext& context, MapChange& change);

/// Lowers an automatic minimum if a leave that is in flight could not finish otherwise.
void fit_minimum_to_stalled_leave(const LeaderContext& context, MapChange& change);

}  // namespace dht::cluster
