// make_static_member: wraps a static membership, which has no leader and none of the node's parts. The wrapper gives
// stored partitions a new term, keeps the cluster time and a raised protocol version across restarts, and withholds the
// lease while lists differ.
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
