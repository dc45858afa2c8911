// simulate_difference: one member has wrong values with right checksums, and a scrub has found that. Members then
// restart, pause, join and leave, while all of them read. dht/testing/simulation.h lists the properties.
//
// Thread rule: several threads may run a simulation each.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_difference(const SimulationOptions& options);

}  // namespace dht::testing::simulation
