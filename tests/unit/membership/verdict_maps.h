// Maps for the tests of the verdicts. The judging node is in the cluster of `even_map(3, 4)`.
#pragma once

#include <memory>
#include <utility>

#include "../map/maps.h"
#include "map/map_change.h"

namespace dht::testing::verdict_maps {

inline ClusterMapPtr ptr(ClusterMap map) { return std::make_shared<const ClusterMap>(std::move(map)); }
inline ClusterMapPtr recovered() {
  return ptr(cluster::recover_cluster(durable(even_map(3, 4)), ClusterId{78}, NodeId{2}, 1));
}
inline ClusterMapPtr foreign(std::uint32_t size) {
  ClusterMap map = even_map(size, 4);
  map.cluster = ClusterId{99};
  return ptr(map);
}

}  // namespace dht::testing::verdict_maps
