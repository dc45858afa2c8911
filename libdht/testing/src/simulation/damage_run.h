// A damage run: bits flip on the disks of one or two members, and an operator does what the status says. Every third
// seed gives a replacement run instead (replacement_run.h), and every sixth a difference run (difference_run.h).
//
// Thread rule: a plain function.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_damage(const SimulationOptions& options);

}  // namespace dht::testing::simulation
