#include "leader/moves/disks_first.h"

#include <algorithm>
#include <string_view>
#include <tuple>

#include "map/node_roles.h"
#include "map/voters.h"

namespace dht::cluster {
namespace {

/// No real zone or member has this name, because a name has no comma.
constexpr std::string_view kZoneOfMemory = ",memory";

}  // namespace

void DisksFirst::apply(const ClusterMap& map, const MemberTracker& tracker, std::vector<ZonedMember>& members) {
  has_left_out_members_ = false;
  std::set<NodeId> durable;
  for (const ZonedMember& member : members) {
    if (map.is_durable(member.id)) durable.insert(member.id);
  }
  const bool has_member_in_memory = durable.size() < members.size();
  if (!has_member_in_memory || !std::ranges::includes(too_small_, durable)) too_small_.clear();
  if (durable.empty() || !has_member_in_memory || map.settings.when_full == WhenFull::evict) return;
  if (std::ranges::any_of(durable, [&](NodeId node) { return tracker.of(node).report.is_full; }))
    too_small_.insert(durable.begin(), durable.end());

  const bool are_too_few = durable.size() < map.replicas();
  if (!are_too_few && too_small_.empty()) {
    has_left_out_members_ = true;
    std::erase_if(members, [&](const ZonedMember& member) { return !durable.contains(member.id); });
    return;
  }
  // The planner spreads the copies of a partition evenly over the zones. So the members in memory, as one zone, never
  // get all copies. If each durable member is a zone, too, it gets a copy of every partition.
  for (ZonedMember& member : members) {
    if (!durable.contains(member.id)) {
      member.zone = kZoneOfMemory;
    } else if (are_too_few) {
      member.zone = map.find(member.id)->name;
    }
  }
}

void DisksFirst::note_shortage(const std::vector<ZonedMember>& members) {
  if (!has_left_out_members_) return;
  for (const ZonedMember& member : members)
    too_small_.insert(member.id);
}

std::vector<NodeId> prefer_durable_voters(const ClusterMap& map, std::vector<NodeId> candidates) {
  const auto is_durable = [&](NodeId node) { return map.is_durable(node); };
  if (map.settings.when_full == WhenFull::evict || std::ranges::none_of(candidates, is_durable)) return candidates;
  std::vector<NodeId> chosen;
  std::vector<NodeId> others;
  for (const NodeId node : candidates)
    (is_durable(node) || node == map.leader ? chosen : others).push_back(node);
  const auto drawbacks = [&](NodeId node) {
    const auto shares_zone = [&](NodeId other) { return map.find(other)->zone_name() == map.find(node)->zone_name(); };
    return std::tuple(!is_active(map, node), std::ranges::any_of(chosen, shares_zone), !map.is_voter(node), node);
  };
  while (chosen.size() < kFewestSafeVoters && !others.empty()) {
    const auto best = std::ranges::min_element(others, {}, drawbacks);
    chosen.push_back(*best);
    others.erase(best);
  }
  return chosen;
}

}  // namespace dht::cluster
