// simulate_room: a room run; see dht/testing/simulation.h.
//
// Thread rule: several threads may run a simulation each.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_room(const SimulationOptions& options);
SimulationReport simulate_skews(const SimulationOptions& options);

}  // namespace dht::testing::simulation
