#include "map/voters.h"

#include <algorithm>
#include <map>

#include "base/assert.h"
#include "map/node_roles.h"

namespace dht::cluster {
namespace {

struct RankedVoter {
  NodeId node{};
  std::size_t place_in_zone = 0;  ///< 1 for the first candidate of its zone
};

bool contains(const std::vector<NodeId>& list, NodeId node) {
  return std::find(list.begin(), list.end(), node) != list.end();
}

}  // namespace

std::vector<NodeId> plan_voters(const ClusterMap& map, std::vector<NodeId> candidates) {
  DHT_ASSERT(contains(candidates, map.leader));
  std::ranges::sort(candidates);
  std::stable_partition(candidates.begin(), candidates.end(), [&](NodeId node) { return !is_down(map, node); });
  std::stable_partition(candidates.begin(), candidates.end(), [&](NodeId node) { return contains(map.voters, node); });
  std::stable_partition(candidates.begin(), candidates.end(), [&](NodeId node) { return node == map.leader; });

  // Take the first candidate of each zone, then the second of each zone, and so on.
  std::map<std::string_view, std::size_t> counts;
  std::vector<RankedVoter> ranked;
  for (const NodeId node : candidates) {
    ranked.push_back({node, ++counts[map.find(node)->zone_name()]});
    if (counts.size() == kMostVoters) break;
  }
  std::ranges::stable_sort(ranked, {}, &RankedVoter::place_in_zone);

  std::size_t count = std::min(ranked.size(), kMostVoters);
  if (count % 2 == 0) --count;
  const bool one_zone_has_majority = 2 * ranked[count - 1].place_in_zone > count;
  if (one_zone_has_majority && counts.size() >= kFewestSafeVoters) count = kFewestSafeVoters;
  std::vector<NodeId> voters;
  for (std::size_t i = 0; i < count; ++i)
    voters.push_back(ranked[i].node);
  return voters;
}

bool same_voters(std::vector<NodeId> a, std::vector<NodeId> b) {
  std::sort(a.begin(), a.end());
  std::sort(b.begin(), b.end());
  return a == b;
}

bool may_lead(const ClusterMap& map, NodeId node) {
  return contains(map.next_voters.empty() ? map.voters : map.next_voters, node);
}

}  // namespace dht::cluster
