// simulate_leavers: a cluster with an empty or tiny table, whose former members keep running at its seed addresses.
// The stages last for several of the members' looks at these addresses. dht/testing/simulation.h lists the properties.
//
// Thread rule: several threads may run a simulation each.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_leavers(const SimulationOptions& options);

}  // namespace dht::testing::simulation
