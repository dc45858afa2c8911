// LastingParts: what a dht::Server keeps while its node restarts, because the program uses it.
//
// Thread rule: each member may be used from any thread.
#pragma once

#include <atomic>

#include <dht/metrics.h>

#include "node/placement/placement_service.h"

namespace dhtd {

struct LastingParts {
  dht::detail::PlacementService placement;
  dht::NodeMetrics metrics;
  std::atomic<bool> defers_routes = false;  ///< see `dht::ServerParts::defers_routes`
};

}  // namespace dhtd
