#include "plan/spread_pairs.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace dht::cluster {
namespace {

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

}  // namespace

void spread_pairs(SeatTable& table) {
  if (table.seats_each() > 1 && table.members() > table.seats_each()) PairSpreader(table).run();
}

}  // namespace dht::cluster
