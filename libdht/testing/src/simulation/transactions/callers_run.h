// simulate_callers: unrelated callers send transactions through two nodes, which merge them. Meanwhile one member may
// stand still. dht/testing/simulation.h lists the properties.
//
// Thread rule: several threads may run a simulation each.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_callers(const SimulationOptions& options);

}  // namespace dht::testing::simulation
