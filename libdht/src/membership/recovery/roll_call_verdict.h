// Decides from the answers of a roll call whether a cluster in memory has lost its majority for good.
//
// The map of one survivor cannot tell: a dead cluster looks like one that has moved on to members which the survivor
// does not know. So the answers must come from every process that could serve.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/membership.h>
#include <dht/types.h>

#include "membership/bootstrap/found_peers.h"

namespace dht::cluster {

/// The result of one pass over the seed addresses.
struct RollCallAnswers {
  std::map<NodeId, FoundPeer> nodes{};  ///< includes the calling node
  std::set<Address> answering{};
  std::vector<SearchedAddress> silent{};
};

struct RollCallVerdict {
  /// Why the calling node must not recover its cluster, and what to do. If empty, the other fields are set.
  std::string obstacle{};
  ClusterMapPtr base{};         ///< the map to recover from
  std::vector<NodeId> ended{};  ///< the members of `base` that can never return
  std::size_t rank = 0;         ///< how many nodes with smaller ids could recover the cluster, too
};

/// True if `node` has answered, or if another process has answered with its name or at its address.
bool is_accounted_for(const NodeRecord& node, const RollCallAnswers& answers);

/// `self` must be in `answers.nodes`, with a map. `expect`: see NodeOptions::expect.
RollCallVerdict judge_roll_call(const RollCallAnswers& answers, NodeId self, std::uint32_t expect);

/// True if the same processes have answered with the same maps. Then the answers were all true at one moment between
/// the two passes.
bool is_unchanged(const RollCallAnswers& first, const RollCallAnswers& second);

}  // namespace dht::cluster
