// Progress and even spread: the state that a cluster without faults must reach.
//
// Thread rule: pure functions.
#pragma once

#include <optional>
#include <span>
#include <string>

#include <dht/node.h>

namespace dht::testing::simulation {

/// Why the cluster of these members is not at rest. At rest all members have the same map, and exactly these members
/// are active in it. No voter changes, and no partition moves. Each partition has all its copies, and its primary
/// serves it. No member reports a symptom.
std::optional<std::string> unrest(std::span<const NodeStatus> members);

/// Like `unrest`, for members whose directories may be damaged or replaced. Each must have a cluster, and know of no
/// faulty copy.
std::optional<std::string> unrest_or_damage(std::span<const NodeStatus> members);

/// Returns nullopt if the surviving `members` serve all partitions, and list no other node as active. Otherwise returns
/// what is missing.
std::optional<std::string> lack_of_service(std::span<const NodeStatus> members);

/// Names two members whose numbers of copies or primaries differ by more than one. If a zone is too large for even
/// shares, compares only the copies inside each zone. The cluster must be at rest.
std::optional<std::string> unevenness(std::span<const NodeStatus> members);

/// Names a partition whose copies could be in more zones, or a zone that needlessly has a majority of the voters. The
/// cluster must be at rest.
std::optional<std::string> zone_violation(const ClusterMap& map);

}  // namespace dht::testing::simulation
