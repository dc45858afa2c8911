// simulate_requests: joins, leaves, step-asides and recoveries reach nodes in every state, and faults make them fail.
// Afterwards the cluster must still grow and shrink. dht/testing/simulation.h lists the properties.
//
// Thread rule: several threads may run a simulation each.
#pragma once

#include <cstddef>
#include <map>
#include <string_view>

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

SimulationReport simulate_requests(const SimulationOptions& options);

struct RequestTour {
  SimulationReport report{};
  /// By the name of a state: how many kinds of requests have reached a node in that state.
  std::map<std::string_view, std::size_t> kinds_by_state{};
};

/// A request run without faults, which has a stage for each pair of state and request that the seed could draw.
RequestTour tour_requests(const SimulationOptions& options);

}  // namespace dht::testing::simulation
