// Sound trees: in each copy of a partition, each page is reachable exactly once from a head or a garbage entry. No page
// is newer than its head, the keys ascend, and all counts and the tally are right. Garbage goes: at rest no copy has a
// garbage entry. Hidden pages: a count of the table leaves out the entries of trees.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include <dht/testing/cluster.h>

#include "../findings.h"
#include "../storage_watch.h"

namespace dht::testing::simulation {

/// The first fault of the trees in one complete copy of a partition. Garbage is no fault.
std::optional<std::string> fault_of_trees(const StorageWatch::PartitionEntries& entries);
/// The same for all partitions that a running node holds by its own map.
std::optional<std::string> fault_of_trees(Cluster& cluster, const StorageWatch& storage_watch, std::size_t place);

/// Call this at rest, outside of the timeline's tasks. `members` returns the running members of one cluster. Runs until
/// they have no garbage, and checks the three properties meanwhile.
void check_trees_at_rest(Cluster& cluster, const StorageWatch& storage_watch, Findings& findings,
                         Function<std::vector<std::size_t>()> members);

}  // namespace dht::testing::simulation
