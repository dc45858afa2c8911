// A twin run: copies of data directories start beside their originals, or one wall clock jumps while members restart.
//
// Thread rule: a plain function.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_twins(const SimulationOptions& options);

}  // namespace dht::testing::simulation
