// simulate_reads: backups answer reads of a few busy keys, while copies move, and members get their maps and recalls
// late.
//
// Thread rule: as for `simulate`.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_reads(const SimulationOptions& options);

}  // namespace dht::testing::simulation
