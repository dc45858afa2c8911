// A run in which backups get patches for bases that they lack, or that differ from the primary's. Each copy must end
// with the right value, and no backup may lose its role for that.
//
// Thread rule: one run, one thread.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_wrong_bases(const SimulationOptions& options);

}  // namespace dht::testing::simulation
