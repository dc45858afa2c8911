// simulate_idle_stop: a cluster of three is stopped in order soon after its last transaction, and while entries expire.
// The two members that have stopped first must then serve every key.
//
// Thread rule: several threads may run a simulation each.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_idle_stop(const SimulationOptions& options);

}  // namespace dht::testing::simulation
