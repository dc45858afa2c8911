// A disk run: one disk does anything, all nodes lose power, and some boot late.
//
// Thread rule: a plain function.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_disks(const SimulationOptions& options);

}  // namespace dht::testing::simulation
