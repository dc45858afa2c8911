#include "membership/recovery/roll_call_verdict.h"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "agreement/quorum.h"
#include "map/copy_rules.h"
#include "map/node_roles.h"

namespace dht::cluster {
namespace {

constexpr std::string_view kRecoveryAdvice =
    "Start the missing nodes, or repair the network. If they are gone for good, recover the cluster by force (POST "
    "/dht/recover?force=true).";

std::string name_of_peer(const FoundPeer& peer) {
  const NodeRecord* record = peer.seeker ? &*peer.seeker : peer.map->find(peer.node);
  return record != nullptr ? record->name : to_string(peer.node);
}

/// Returns why some process may have been missed, or an empty string.
std::string find_gap(const RollCallAnswers& answers, const ClusterMap& own, std::uint32_t expect) {
  constexpr std::size_t kMostNamed = 8;
  std::vector<std::string> missing;
  for (const SearchedAddress& silent : answers.silent)
    missing.push_back(fmt::format("{} ({})", to_string(silent.address), silent.fault));
  for (const NodeRecord& node : own.nodes) {
    if (answers.silent.empty() && (own.is_voter(node.id) || is_member(&node)) && !is_accounted_for(node, answers))
      missing.push_back(fmt::format("{} at {}", node.name, to_string(node.address)));
  }
  if (missing.size() > kMostNamed) {
    missing[kMostNamed] = fmt::format("and {} more", missing.size() - kMostNamed);
    missing.resize(kMostNamed + 1);
  }
  std::string names;
  for (const std::string& name : missing)
    names += (names.empty() ? "" : ", ") + name;
  if (!names.empty()) return "no answer from " + names;
  if (answers.nodes.size() >= expect) return {};
  return fmt::format("only {} of {} expected nodes answer", answers.nodes.size(), expect);
}

/// Returns the newest chosen map of each cluster, and the accepted maps that may have been chosen after it.
std::vector<ClusterMapPtr> maps_in_force(const RollCallAnswers& answers) {
  std::map<ClusterId, ClusterMapPtr> chosen;
  for (const auto& [id, peer] : answers.nodes) {
    if (!peer.map) continue;
    ClusterMapPtr& newest = chosen[peer.map->cluster];
    if (!newest || is_newer(*peer.map, *newest)) newest = peer.map;
  }
  std::vector<ClusterMapPtr> maps;
  for (const auto& [cluster, map] : chosen)
    maps.push_back(map);
  for (const auto& [id, peer] : answers.nodes) {
    if (!peer.accepted) continue;
    const auto known = chosen.find(peer.accepted->cluster);
    if (known == chosen.end() || is_newer(*peer.accepted, *known->second)) maps.push_back(peer.accepted);
  }
  return maps;
}

/// True if `peer` is in the cluster of `map`, or may still enter it.
bool may_take_part(const FoundPeer& peer, const ClusterMap& map) {
  return peer.seeker || map.is_or_was(peer.map->cluster);
}

/// True if the voters of `map` can still form a quorum without the node `excluded`.
bool has_living_quorum(const ClusterMap& map, const RollCallAnswers& answers, NodeId excluded = {}) {
  std::set<NodeId> living;
  for (const NodeId voter : agreement::all_voters(map)) {
    const auto found = answers.nodes.find(voter);
    // A durable voter may return with its vote.
    const bool lives = found == answers.nodes.end() ? map.is_durable(voter) : may_take_part(found->second, map);
    if (lives && voter != excluded) living.insert(voter);
  }
  return agreement::is_quorum(map, living);
}

/// Returns the newest of `maps`, among the clusters that still have a member. All nodes choose the same cluster.
ClusterMapPtr choose_base(const std::vector<ClusterMapPtr>& maps, const RollCallAnswers& answers) {
  std::set<ClusterId> inhabited;
  for (const auto& [id, peer] : answers.nodes) {
    if (peer.map) inhabited.insert(peer.map->cluster);
  }
  return std::ranges::max(maps, {}, [&](const ClusterMapPtr& map) {
    return std::tuple(inhabited.contains(map->cluster), map->former.size(), map->revision, map->leader_term,
                      map->cluster);
  });
}

/// Returns what another node does that rules out a recovery, or an empty string.
std::string find_rival(const RollCallAnswers& answers, const FoundPeer& self) {
  for (const auto& [id, peer] : answers.nodes) {
    if (peer.holds_lease && !peer.map->is_or_was(self.map->cluster)) {
      return fmt::format(
          "This node's cluster {} has no leader, and {} serves in another cluster, {}. Kill this node, and start it "
          "with a member of that cluster in --join: it joins without its entries. To keep them, see \"Rejoin a node "
          "whose cluster was replaced\" in recovery.md.",
          to_string(self.map->cluster), name_of_peer(peer), to_string(peer.map->cluster));
    }
    if (id != self.node && (peer.recovers || peer.is_joining)) {
      return fmt::format("This node has no leader, and waits while {} {} a cluster.", name_of_peer(peer),
                         peer.recovers ? "recovers" : "joins");
    }
  }
  return {};
}

/// True if a forget of `ended` would wait for the old copies of members that are down, although these need no rescue.
/// Only a short partition has acknowledged writes on fewer holders than the minimum.
bool would_wait_in_vain(const ClusterMap& base, const std::vector<NodeId>& ended) {
  const auto survives = [&ended](NodeId node) { return !std::ranges::contains(ended, node); };
  const auto is_lost = [&](const PartitionRecord& record) { return count_holders(record, survives) == 0; };
  const auto needs_old_copy = [&](const PartitionRecord& record) { return is_lost(record) && base.is_short(record); };
  return has_had_minimum(base) && std::ranges::any_of(base.partitions, is_lost) &&
         std::ranges::none_of(base.partitions, needs_old_copy);
}

std::vector<NodeId> ended_members(const ClusterMap& base, const RollCallAnswers& answers) {
  std::vector<NodeId> ended;
  for (const NodeRecord& node : base.nodes) {
    if (node.is_durable || node.state == NodeState::joining) continue;
    const auto found = answers.nodes.find(node.id);
    if (found == answers.nodes.end() ? is_accounted_for(node, answers) : !may_take_part(found->second, base))
      ended.push_back(node.id);
  }
  if (!would_wait_in_vain(base, ended)) return ended;
  for (const NodeRecord& node : base.nodes) {
    if (node.is_durable || node.state != NodeState::down || is_accounted_for(node, answers)) continue;
    if (is_removable(base, node.id)) ended.push_back(node.id);
  }
  return ended;
}

bool is_same_map(const ClusterMapPtr& a, const ClusterMapPtr& b) {
  if (!a || !b) return a == b;
  return a->cluster == b->cluster && a->revision == b->revision && a->leader_term == b->leader_term;
}

}  // namespace

bool is_accounted_for(const NodeRecord& node, const RollCallAnswers& answers) {
  return answers.nodes.contains(node.id) || answers.answering.contains(node.address) ||
         std::ranges::any_of(answers.nodes, [&](const auto& item) { return name_of_peer(item.second) == node.name; });
}

RollCallVerdict judge_roll_call(const RollCallAnswers& answers, NodeId self, std::uint32_t expect) {
  const FoundPeer& own = answers.nodes.at(self);
  if (std::string rival = find_rival(answers, own); !rival.empty()) return {.obstacle = std::move(rival)};
  if (const std::string gap = find_gap(answers, *own.map, expect); !gap.empty()) {
    return {.obstacle = fmt::format("This node has no leader, and cannot tell whether its cluster still runs: {}. {}",
                                    gap, kRecoveryAdvice)};
  }
  const std::vector<ClusterMapPtr> maps = maps_in_force(answers);
  const ClusterMapPtr base = choose_base(maps, answers);
  const bool is_lost = std::ranges::any_of(maps, [&](const ClusterMapPtr& map) {
    return map->cluster == base->cluster && !has_living_quorum(*map, answers);
  });
  // During a change of voters, one map may have a quorum although the other has none. Then only a node that every such
  // quorum needs may recover: the old cluster ends when this node takes the new cluster id.
  const auto may_recover = [&](NodeId node) {
    const ClusterMapPtr& known = answers.nodes.at(node).map;
    return is_lost && known && known->cluster == base->cluster && has_joined(*base, node) && !base->is_durable(node) &&
           std::ranges::none_of(maps, [&](const ClusterMapPtr& map) { return has_living_quorum(*map, answers, node); });
  };
  if (!may_recover(self)) {
    return {
        .obstacle =
            "This node has no leader, and waits for the other nodes to elect one or to recover the cluster. If this "
            "lasts, check the links between them."};
  }
  if (std::ranges::any_of(answers.nodes, [](const auto& item) { return item.second.holds_lease; })) {
    return {.obstacle = "The cluster has lost a majority of its voters. This node waits until all leases have ended."};
  }
  const auto rank = std::ranges::count_if(
      answers.nodes, [&](const auto& item) { return item.first < self && may_recover(item.first); });
  return {.base = base, .ended = ended_members(*base, answers), .rank = static_cast<std::size_t>(rank)};
}

bool is_unchanged(const RollCallAnswers& first, const RollCallAnswers& second) {
  return std::ranges::equal(first.nodes, second.nodes, [](const auto& a, const auto& b) {
    return a.first == b.first && is_same_map(a.second.map, b.second.map) &&
           is_same_map(a.second.accepted, b.second.accepted);
  });
}

}  // namespace dht::cluster
