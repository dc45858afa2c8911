// warn_of_clocks: names the members whose wall clocks are more than a minute from the median of all members.
//
// Thread rule: a plain function.
#pragma once

#include <vector>

#include <dht/space.h>

#include "leader/leader_context.h"

namespace dht::cluster {

/// `cluster_time` only decides a tie, because it may be far from every wall clock: nothing ever corrects it.
std::vector<Warning> warn_of_clocks(const LeaderContext& context, Duration cluster_time);

}  // namespace dht::cluster
