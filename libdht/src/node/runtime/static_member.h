// make_static_member: wraps a static membership, which has no leader and none of the node's parts. The wrapper gives
// stored partitions a new term, keeps the cluster time and a raised protocol version across restarts, and withholds the
// lease while lists differ.
//
// Each stored partition gets its stored term plus one, in this node's map only. Before the node serves, it syncs the
// StaticRecord, which a later start with entries must match. A directory of release 0.4.0 or earlier has no record, so
// its stored partitions must be exactly those that the list gives to the node.
//
// Each node has its own cluster time, which begins at the wall clock and runs on the monotonic clock. The record pairs
// it with the wall clock every minute, and a restart adds the downtime unless that is negative. With entries of release
// 0.4.0 or earlier the time begins at the machine's uptime, because their expiries are uptimes.
//
// Thread rule: as in dht/membership.h.
#pragma once

#include <memory>

#include <dht/membership.h>

#include "membership/static/list_check.h"
#include "membership/store/protocol_floor.h"

namespace dht::node {

/// Writes nothing before `Membership::start`. Throws std::invalid_argument if the stored entries do not fit the map,
/// or if the map would raise the protocol version although the node `keeps_protocol`.
std::unique_ptr<Membership> make_static_member(const cluster::ListCheck::Parts& parts, Storage& storage,
                                               cluster::ProtocolFloor& floor, bool keeps_protocol);

}  // namespace dht::node
