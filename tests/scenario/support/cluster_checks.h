// Helpers that fill a cluster and check it.
//
// Thread rule: the one thread of the timeline.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <dht/testing/cluster.h>

namespace scenario {

/// The value that a client reads through the node, or "nothing".
std::string read(dht::testing::Cluster& cluster, std::size_t node, std::string_view key);

/// Puts `prefix`0, `prefix`1... through the node, each with the value "v".
void fill(dht::testing::Cluster& cluster, std::size_t node, const std::string& prefix, int count);

/// The keys that a node lists as its own, page by page.
std::vector<std::string> listed_keys(dht::testing::Cluster& cluster, std::size_t node);

/// Whether `node` is primary for the key, by the map of `seen_by`.
bool is_primary(dht::testing::Cluster& cluster, std::size_t seen_by, dht::NodeId node, std::string_view key);
/// Whether the running node is primary for the key, by its own map.
bool is_primary(dht::testing::Cluster& cluster, std::size_t node, std::string_view key);
/// The running node that is primary for the key, by its own map. There must be one.
std::size_t primary_of(dht::testing::Cluster& cluster, std::string_view key);

/// The running node that leads according to the map of `seen_by`; the number of nodes if there is none.
std::size_t leader_of(dht::testing::Cluster& cluster, std::size_t seen_by);

/// The state in which `seen_by` lists node `i`, by its name; nullopt if it lists no such node.
std::optional<dht::NodeState> state_of(dht::testing::Cluster& cluster, std::size_t seen_by, std::size_t i);

bool is_down(dht::testing::Cluster& cluster, std::size_t seen_by, std::size_t i);

/// Checks an idle cluster of exactly these nodes. All must have the same valid map, each must be primary for an even
/// share of the partitions (within one), there may be no learner, and no key may be listed twice. Returns a sentence
/// about the first fault, or an empty string.
std::string trouble(dht::testing::Cluster& cluster, const std::vector<std::size_t>& nodes);

}  // namespace scenario
