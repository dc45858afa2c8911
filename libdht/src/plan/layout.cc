#include "plan/layout.h"

#include <algorithm>
#include <map>
#include <unordered_map>
#include <unordered_set>

#include "base/assert.h"
#include "plan/seat_balancer.h"
#include "plan/seat_table.h"
#include "plan/spread_pairs.h"

namespace dht::cluster {

namespace {

std::vector<PlanIndex> number_zones(const std::vector<ZonedMember>& members) {
  std::map<std::string_view, PlanIndex> numbers;
  std::vector<PlanIndex> zones;
  for (const ZonedMember& member : members)
    zones.push_back(numbers.try_emplace(member.zone, static_cast<PlanIndex>(numbers.size())).first->second);
  return zones;
}

/// Applies the rules 1 to 4. A seat is a copy. It costs nothing if the member has this copy already.
SeatTable choose_holders(const std::vector<PartitionHolders*>& partitions, const std::vector<ZonedMember>& members,
                         std::span<const std::uint32_t> weights, std::size_t copies) {
  std::unordered_map<NodeId, PlanIndex> indices;
  for (const ZonedMember& member : members)
    indices.emplace(member.id, static_cast<PlanIndex>(indices.size()));
  DHT_ASSERT(indices.size() == members.size());

  SeatTable holders(std::min(copies, members.size()), number_zones(members), SeatTable::Takers::all_members);
  std::vector<SeatTable::Candidate> candidates;
  const auto add_if_member = [&](NodeId node) {
    if (const auto found = indices.find(node); found != indices.end()) candidates.push_back({found->second, 0});
  };
  for (PartitionHolders* partition : partitions) {
    candidates.clear();
    add_if_member(partition->primary);
    const PlanIndex primary = candidates.empty() ? kNoMember : candidates.front().member;
    std::ranges::sort(partition->backups);
    std::ranges::for_each(partition->backups, add_if_member);
    holders.add_partition(candidates, primary);
  }
  balance_seats(holders, weights, {});
  spread_pairs(holders);
  return holders;
}

/// Applies the rules 5 and 6. A seat is the role of the primary. It costs nothing for the present primary.
SeatTable choose_primaries(const SeatTable& holders, std::span<const std::uint32_t> weights) {
  SeatTable primaries(1, std::vector<PlanIndex>(holders.members()), SeatTable::Takers::candidates);
  std::vector<SeatTable::Candidate> candidates;
  for (PlanIndex p = 0; p < holders.partitions(); ++p) {
    candidates.clear();
    for (const PlanIndex holder : holders.seated(p)) {
      candidates.push_back({holder, holder == holders.primary(p) ? 0 : 1});
      if (holder == holders.primary(p)) std::swap(candidates.front(), candidates.back());
    }
    primaries.add_partition(candidates, kNoMember);
  }
  // The members with more copies get the larger shares of primaries. So the numbers of backups are even, too.
  balance_seats(primaries, weights, holders.loads());
  return primaries;
}

}  // namespace

std::vector<PartitionHolders> plan_layout(std::vector<PartitionHolders> layout, std::vector<ZonedMember> members,
                                          std::span<const NodeId> silent, std::size_t copies) {
  DHT_ASSERT(copies >= 1);
  if (members.empty()) return layout;
  std::ranges::sort(members, {}, &ZonedMember::id);
  const std::unordered_set<NodeId> silent_set(silent.begin(), silent.end());
  std::vector<PartitionHolders*> planned;
  for (PartitionHolders& partition : layout) {
    if (!silent_set.contains(partition.primary)) planned.push_back(&partition);
  }

  std::vector<std::uint32_t> weights(members.size());
  std::ranges::transform(members, weights.begin(), &ZonedMember::weight);
  const SeatTable holders = choose_holders(planned, members, weights, copies);
  const SeatTable primaries = choose_primaries(holders, weights);
  for (PlanIndex p = 0; p < planned.size(); ++p) {
    auto& [primary, backups] = *planned[p];
    primary = members[primaries.seated(p).front()].id;
    backups.clear();
    for (const PlanIndex holder : holders.seated(p)) {
      if (members[holder].id != primary) backups.push_back(members[holder].id);
    }
    std::ranges::sort(backups);
  }
  return layout;
}

}  // namespace dht::cluster
