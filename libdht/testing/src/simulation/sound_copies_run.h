// simulate_sound_copies: no copy is damaged, but the copies get their entries in different orders, and the keys have
// close places in the scan order. No scrub may find a difference.
//
// Thread rule: several threads may run a simulation each.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_sound_copies(const SimulationOptions& options);

}  // namespace dht::testing::simulation
