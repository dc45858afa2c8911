// MapUpdate: a cluster map in a control message, as differences from a map that the receiver has
// (map/map_difference.h).
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <dht/types.h>

namespace dht::wire {

struct MapDifference {
  std::uint64_t base = 0;  ///< the digest of the map to which `bytes` apply
  std::string bytes{};

  bool operator==(const MapDifference&) const = default;
};

struct MapUpdate {
  // The revision and the digest of the resulting map.
  Revision revision = 0;
  std::uint64_t digest = 0;
  std::vector<MapDifference> differences{};  ///< the oldest first; empty if the receiver should already have the map

  bool operator==(const MapUpdate&) const = default;
};

}  // namespace dht::wire
