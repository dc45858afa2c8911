// Keeps the names and addresses of members in the map up to date. A node keeps its id, but its name and address may
// change when it restarts. The node reports them to the leader. Its zone and metadata count as parts of its address.
//
// Thread rule: pure functions, called by the leader.
#pragma once

#include "leader/health/exclusions.h"
#include "leader/member_tracker.h"
#include "map/map_change.h"

namespace dht::cluster {

/// Stores the name and address that a node reports; `listed` is the node's record in the map. Returns true if the name
/// or the address is new.
bool note_address(const NodeRecord& reported, const NodeRecord& listed, TrackedMember& member);
/// Writes the reported names and addresses into the map. A node keeps its old name if another member has the new one.
/// Skips members that are down, unless they are excluded.
void change_addresses(const MemberTracker& members, const Exclusions& exclusions, MapChange& change);

}  // namespace dht::cluster
