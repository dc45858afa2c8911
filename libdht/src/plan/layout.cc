#include "plan/layout.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "base/assert.h"
#include "plan/seat_balancer.h"
#include "plan/seat_table.h"

namespace dht::cluster {

namespace {

std::vector<PlanIndex> number_zones(const std::vector<ZonedMember>& members) {
  std::map<std::string_view, PlanIndex> numbers;
  std::vector<PlanIndex> zones;
  for (const ZonedMember& member : members)
    zones.push_back(numbers.try_emplace(member.zone, static_cast<PlanIndex>(numbers.size())).first->second);
  return zones;
}

/// For each new copy and each member that has given up the partition. More tries gain little.
constexpr std::size_t kTries = 16;
/// So few partitions above the average are not worth a change of the balancer's choice.
constexpr std::size_t kSlack = 2;

class PairSpreader {
 public:
  explicit PairSpreader(SeatTable& table)
      : table_(table), shared_(table.members() * table.members()), partitions_of_(table.members()) {
    for (PlanIndex p = 0; p < table.partitions(); ++p) {
      for (const PlanIndex member : table.seated(p)) {
        partitions_of_[member].push_back(p);
        for (const PlanIndex other : table.seated(p))
          ++shared(member, other);
      }
    }
  }

  void run() {
    for (PlanIndex p = 0; p < table_.partitions(); ++p) {
      for (std::size_t seat = 0; seat < table_.seats_each(); ++seat) {
        const PlanIndex taker = table_.seated(p)[seat];
        if (table_.cost(p, taker) != 0 && is_crowded(p, taker)) take_another_partition(p, taker);
      }
    }
  }

 private:
  std::int32_t& shared(PlanIndex a, PlanIndex b) { return shared_[a * table_.members() + b]; }

  /// True if `member` shares more than its average with another holder of the partition.
  bool is_crowded(PlanIndex p, PlanIndex member) {
    const std::size_t average = table_.loads()[member] * (table_.seats_each() - 1) / (table_.members() - 1);
    return std::ranges::any_of(table_.seated(p), [&](PlanIndex other) {
      return other != member && std::cmp_greater(shared(member, other), average + kSlack);
    });
  }

  /// A former holder of `p` keeps it, and gives `taker` another partition instead.
  void take_another_partition(PlanIndex p, PlanIndex taker) {
    for (const SeatTable::Candidate& former : table_.candidates(p)) {
      const PlanIndex giver = former.member;
      std::vector<PlanIndex>& held = partitions_of_[giver];
      if (held.empty() || !may_pass(p, taker, giver)) continue;
      for (std::size_t i = 0; i < kTries; ++i) {
        PlanIndex& q = held[scattered(++tries_, held.size())];
        const bool is_alike = table_.is_seated(q, giver) && table_.cost(q, giver) == 0 && table_.cost(q, taker) != 0 &&
                              (table_.primary(q) == giver) == (table_.primary(p) == giver);
        if (!is_alike || !may_pass(q, giver, taker)) continue;
        const std::int64_t first_change = pass(p, taker, giver);
        if (first_change + pass(q, giver, taker) < 0) {
          q = p;
          return;
        }
        pass(q, taker, giver);
        pass(p, giver, taker);
      }
    }
  }

  bool may_pass(PlanIndex p, PlanIndex from, PlanIndex to) const {
    return !table_.is_seated(p, to) && table_.may_pass(p, from, table_.zone_of(to));
  }

  /// Returns half of the change in the sum of the squares of `shared_`.
  std::int64_t pass(PlanIndex p, PlanIndex from, PlanIndex to) {
    std::int64_t change = 0;
    for (const PlanIndex other : table_.seated(p)) {
      if (other == from) continue;
      change += shared(to, other) - shared(from, other) + 1;
      shared(other, from) = --shared(from, other);
      shared(other, to) = ++shared(to, other);
    }
    table_.pass(p, from, to);
    return change;
  }

  SeatTable& table_;
  std::vector<std::int32_t> shared_;                   ///< for each two members: the partitions that both hold
  std::vector<std::vector<PlanIndex>> partitions_of_;  ///< by member; a member's new copies may be outdated here
  std::uint64_t tries_ = 0;
};

/// Places new copies so that no two members share much more than their part of the partitions. Without it, members that
/// join together get the same partitions, and their common failure loses all of these.
/// Swaps seats between partitions. Keeps the cost, each member's number of seats and of present primaries, and the
/// spread over the zones. Changes nothing if no seat has a cost.
void spread_pairs(SeatTable& table) {
  if (table.seats_each() > 1 && table.members() > table.seats_each()) PairSpreader(table).run();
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
