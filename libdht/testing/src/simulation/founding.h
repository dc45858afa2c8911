// simulate_founding: nodes with one list find one another and found a cluster, while names, network and processes fail.
//
// Names resolve late, to some addresses only, or to another node first. A node may have two addresses. The network is
// cut, and nodes crash and come back. There must never be two clusters, unless nodes in memory have crashed beside a
// low `expect`. Once all faults have ended, all nodes must be in one cluster, with every acknowledged entry.
//
// For every fifth seed `simulate_majority_loss` follows, if that run is clean.
//
// Thread rule: several threads may run a simulation each.
#pragma once

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_founding(const SimulationOptions& options);

}  // namespace dht::testing::simulation
