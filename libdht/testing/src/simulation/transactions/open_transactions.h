// Transactions end: in a cluster at rest, no copy has an intent or a decision.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include <dht/testing/cluster.h>

#include "../storage_watch.h"

namespace dht::testing::simulation {

/// Names a node among `places` that has an entry of the ledger in a partition that it holds, or an intent in its
/// status.
std::optional<std::string> open_transaction(Cluster& cluster, const StorageWatch& storage_watch,
                                            const std::vector<std::size_t>& places);

}  // namespace dht::testing::simulation
