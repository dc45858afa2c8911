#include "plan/exchanges.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <queue>
#include <set>
#include <tuple>
#include <unordered_map>
#include <utility>

namespace dht::cluster {
namespace {

constexpr double kBeginFill = 1.15;
constexpr double kBeginExcessBytes = 4 << 20;
constexpr double kFinishFill = 1.05;
/// A smaller step is not worth a copy, and may be an error of the estimates.
constexpr double kLeastGain = 0.005;
/// The gain, in bytes of the giver, must be this part of the bytes that move.
constexpr double kLeastYield = 1.0 / 3;
/// The emptiest members are the best takers. The second limit bounds the work for a giver that finds none.
constexpr std::size_t kComparedTakers = 3;
constexpr std::size_t kMostTakers = 32;
/// Unless the giver refuses puts, the taker keeps this part of its bytes as room to grow.
constexpr double kRoomToGrow = 0.125;

class ExchangeChooser {
 public:
  ExchangeChooser(std::span<const PartitionHolders> layout, std::span<const WeighedPartition> partitions,
                  std::vector<LoadedMember> members, std::uint64_t budget_bytes)
      : layout_(layout),
        partitions_(partitions),
        members_(std::move(members)),
        lightest_first_(members_.size()),
        is_free_(layout.size()),
        budget_bytes_(static_cast<double>(budget_bytes)) {
    for (const LoadedMember& member : members_)
      indices_.emplace(member.id.value, indices_.size());
    std::vector<std::tuple<bool, Revision, std::uint64_t, PartitionId>> order;
    for (PartitionId p = 0; p < layout.size(); ++p) {
      is_free_[p] = partitions[p].may_move;
      if (is_free_[p]) order.emplace_back(partitions[p].was_large, partitions[p].changed_in, partitions[p].bytes, p);
    }
    std::ranges::sort(order);
    for (const auto& [was_large, changed_in, bytes, p] : order) {
      lightest_first_[index_of(layout[p].primary)].push_back(p);
      for (const NodeId backup : layout[p].backups)
        lightest_first_[index_of(backup)].push_back(p);
    }
  }

  std::vector<Exchange> run(ExchangeGoal goal) {
    std::priority_queue<std::pair<double, std::size_t>> givers;
    for (std::size_t i = 0; i < members_.size(); ++i) {
      givers.emplace(members_[i].least_fill, i);
      takers_.emplace(members_[i].most_fill, i);
    }
    std::vector<Exchange> exchanges;
    while (!givers.empty()) {
      const auto [fill, giver] = givers.top();
      givers.pop();
      const bool is_outdated = fill != members_[giver].least_fill;
      const auto exchange = !is_outdated && gives(members_[giver], goal) ? best_of(members_[giver]) : std::nullopt;
      if (!exchange) continue;
      if (goal == ExchangeGoal::begin) goal = ExchangeGoal::finish;
      exchanges.push_back(*exchange);
      apply(*exchange);
      for (const std::size_t changed : {giver, index_of(exchange->taker)})
        givers.emplace(members_[changed].least_fill, changed);
    }
    return exchanges;
  }

 private:
  static bool gives(const LoadedMember& member, ExchangeGoal goal) {
    if (goal == ExchangeGoal::relieve) return member.refuses_puts && member.least_fill > 1;
    if (goal == ExchangeGoal::finish) return member.least_fill > kFinishFill;
    return member.least_fill > kBeginFill && (member.least_fill - 1) * member.share_bytes >= kBeginExcessBytes;
  }

  std::size_t index_of(NodeId node) const { return indices_.at(node.value); }
  double size_of(PartitionId p) const { return static_cast<double>(partitions_[p].bytes); }

  bool is_worthwhile(const LoadedMember& giver, const LoadedMember& taker, double heavy, double light) const {
    if (heavy + light > budget_bytes_) return false;
    const double bytes = heavy - light;
    // By how much the higher fill of the two falls.
    const double gain =
        std::min(bytes / giver.share_bytes, giver.least_fill - taker.most_fill - (bytes / taker.share_bytes));
    return gain > kLeastGain && gain * giver.share_bytes >= kLeastYield * (heavy + light);
  }

  /// Prefers an exchange that takes neither member past its share, because such bytes may have to move again.
  static double merit_of(const LoadedMember& giver, const LoadedMember& taker, double heavy, double light) {
    const double excess = (giver.least_fill - 1) * giver.share_bytes;
    const double lack = (1 - taker.most_fill) * taker.share_bytes;
    const double useful = std::min(heavy - light, excess) - std::max(heavy - light - lack, 0.0);
    return useful - ((heavy + light - useful) / 2);
  }

  std::optional<Exchange> best_of(const LoadedMember& giver) const {
    std::optional<Exchange> best;
    double best_merit = 0;
    std::size_t tried = 0;
    for (const auto& [fill, index] : takers_) {
      const LoadedMember& taker = members_[index];
      if (fill >= giver.least_fill || tried >= (best ? kComparedTakers : kMostTakers)) break;
      if (taker.is_durable != giver.is_durable || taker.room_bytes == 0) continue;
      ++tried;
      for (const PartitionId heavy : giver.heavy) {
        if (!is_free_[heavy]) continue;
        const double bytes = size_of(heavy);
        if (!is_worthwhile(giver, taker, bytes, 0) || (best && merit_of(giver, taker, bytes, 0) <= best_merit))
          continue;
        if (!fits(heavy, giver, taker) || !may_pass(heavy, giver, taker)) continue;
        const std::optional<PartitionId> light = light_for(heavy, giver, index);
        if (!light || !is_worthwhile(giver, taker, bytes, size_of(*light))) continue;
        const double merit = merit_of(giver, taker, bytes, size_of(*light));
        if (best && merit <= best_merit) continue;
        best = {.giver = giver.id, .taker = taker.id, .heavy = heavy, .light = *light};
        best_merit = merit;
      }
    }
    return best;
  }

  bool fits(PartitionId p, const LoadedMember& giver, const LoadedMember& taker) const {
    const double spare = giver.refuses_puts ? 0 : kRoomToGrow * ((taker.most_fill * taker.share_bytes) + size_of(p));
    return size_of(p) + spare <= static_cast<double>(taker.room_bytes);
  }

  std::optional<PartitionId> light_for(PartitionId heavy, const LoadedMember& giver, std::size_t taker_index) const {
    const LoadedMember& taker = members_[taker_index];
    for (const PartitionId p : lightest_first_[taker_index]) {
      const bool has_same_role = (layout_[p].primary == taker.id) == (layout_[heavy].primary == giver.id);
      if (has_same_role && may_pass(p, taker, giver)) return p;
    }
    return std::nullopt;
  }

  bool may_pass(PartitionId p, const LoadedMember& from, const LoadedMember& to) const {
    const PartitionHolders& holders = layout_[p];
    const auto count = [&](const auto& is_counted) {
      return std::ranges::count_if(holders.backups, is_counted) + (is_counted(holders.primary) ? 1 : 0);
    };
    const auto copies_on = [&](NodeId member) { return count([member](NodeId node) { return node == member; }); };
    const auto copies_in = [&](std::string_view zone) {
      return count([&](NodeId node) { return members_[index_of(node)].zone == zone; });
    };
    if (!is_free_[p] || copies_on(from.id) == 0 || copies_on(to.id) != 0) return false;
    if (std::ranges::contains(partitions_[p].barred, to.id)) return false;
    return from.zone == to.zone || copies_in(to.zone) < copies_in(from.zone);
  }

  void apply(const Exchange& exchange) {
    is_free_[exchange.heavy] = is_free_[exchange.light] = false;
    budget_bytes_ -= size_of(exchange.heavy) + size_of(exchange.light);
    const double bytes = size_of(exchange.heavy) - size_of(exchange.light);
    add_bytes(index_of(exchange.giver), -bytes);
    add_bytes(index_of(exchange.taker), bytes);
    members_[index_of(exchange.taker)].room_bytes -= partitions_[exchange.heavy].bytes;
  }

  void add_bytes(std::size_t index, double bytes) {
    LoadedMember& member = members_[index];
    takers_.erase({member.most_fill, index});
    member.least_fill += bytes / member.share_bytes;
    member.most_fill += bytes / member.share_bytes;
    takers_.emplace(member.most_fill, index);
  }

  std::span<const PartitionHolders> layout_;
  std::span<const WeighedPartition> partitions_;
  std::vector<LoadedMember> members_;
  std::unordered_map<std::uint64_t, std::size_t> indices_;  ///< of `members_`, by id
  std::vector<std::vector<PartitionId>> lightest_first_;    ///< by member
  std::vector<bool> is_free_;                               ///< by partition: it may still be part of an exchange
  std::set<std::pair<double, std::size_t>> takers_;         ///< the emptiest first
  double budget_bytes_;
};

}  // namespace

std::vector<Exchange> choose_exchanges(std::span<const PartitionHolders> layout,
                                       std::span<const WeighedPartition> partitions, std::vector<LoadedMember> members,
                                       ExchangeGoal goal, std::uint64_t budget_bytes) {
  return ExchangeChooser(layout, partitions, std::move(members), budget_bytes).run(goal);
}

}  // namespace dht::cluster
