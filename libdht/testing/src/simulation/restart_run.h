// simulate_restarts: three or four nodes with the default options are killed, stopped, paused and started in any order,
// with or without disks and seed addresses. They may lose their member files and their disks. dht/testing/simulation.h
// lists the properties.
//
// Thread rule: several threads may run a simulation each.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_restarts(const SimulationOptions& options);

}  // namespace dht::testing::simulation
