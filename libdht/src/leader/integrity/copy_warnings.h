// The warnings about the members' disks and copies that the leader derives from their reports.
//
// Thread rule: a plain function.
#pragma once

#include <vector>

#include "leader/leader_context.h"

namespace dht::cluster {

/// The list is short, so that heartbeats do not grow with the cluster.
std::vector<Warning> warn_of_copies(const LeaderContext& context, const std::vector<CopyFault>& faults);

}  // namespace dht::cluster
