// The warnings about the members' disks, copies and intents that the leader derives from their reports.
//
// Thread rule: plain functions.
#pragma once

#include <vector>

#include "leader/leader_context.h"

namespace dht::cluster {

/// The list is short, so that heartbeats do not grow with the cluster.
std::vector<Warning> warn_of_copies(const LeaderContext& context, const std::vector<CopyFault>& faults);
/// The oldest intents. They have a limit of their own, because one home that is down blocks keys on all members.
std::vector<Warning> warn_of_intents(const LeaderContext& context);

}  // namespace dht::cluster
