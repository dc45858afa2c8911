// simulate_rollouts: processes get new addresses behind cached names. A controller restarts durable members by their
// readiness alone, or scales workers in memory. dht/testing/simulation.h lists the properties.
//
// Thread rule: several threads may run a simulation each.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_rollouts(const SimulationOptions& options);

}  // namespace dht::testing::simulation
