// may_descend: recognizes a map from another chain. Two chains under one cluster id exist if copies of data directories
// have formed a second majority.
//
// Thread rule: a pure function.
#pragma once

#include <dht/cluster_map.h>

namespace dht::cluster {

/// False if no sequence of changes leads from `earlier` to `later`. Requires `is_newer(later, earlier)`.
bool may_descend(const ClusterMap& later, const ClusterMap& earlier);

}  // namespace dht::cluster
