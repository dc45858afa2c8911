// An eviction run: a cluster in memory evicts while a TreeClient edits its collections, and while a member crashes or
// joins. Eviction must take whole collections, and leave sound trees. Half of the runs begin with a forced join, which
// meets a tree on both sides.
//
// Thread rule: several threads may run one each.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_eviction(const SimulationOptions& options);

}  // namespace dht::testing::simulation
