// make_cluster_membership: makes the default membership of a Node, for a cluster with a leader.
//
// Thread rule: see dht/membership.h.
#pragma once

#include <memory>

#include <dht/membership.h>

#include "membership/context/member_context.h"

namespace dht::cluster {

/// The node continues with `options.past`. If that is not set, the node founds a cluster of one. `scheduler` and
/// `transport` must outlive the result.
std::unique_ptr<Membership> make_cluster_membership(MemberOptions options, Scheduler& scheduler, Transport& transport);

}  // namespace dht::cluster
