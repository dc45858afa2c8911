#include "plan/seat_balancer.h"

#include <algorithm>
#include <deque>
#include <limits>
#include <map>
#include <numeric>
#include <queue>
#include <set>
#include <utility>
#include <vector>

namespace dht::cluster {

namespace {

/// The length of a path: its cost times 2^32, plus its number of steps. So the steps only break ties. A step has a
/// negative cost if the seat costs more for the giver than for the taker.
using Distance = std::int64_t;
constexpr Distance kUnreached = std::numeric_limits<Distance>::max();

constexpr Distance step_of(int cost) noexcept { return cost * (Distance{1} << 32) + 1; }

/// The rank of a member's n-th seat is n times its seat height, minus its priority. So priorities only break ties.
/// The shares are even when no seat can be passed so that its rank falls.
using SeatRank = std::int64_t;

class SeatBalancer {
 public:
  SeatBalancer(SeatTable& table, std::span<const std::uint32_t> weights, std::span<const std::uint32_t> priorities)
      : table_(table), priorities_(priorities), members_(table.members()), order_(table.partitions()) {
    const SeatRank most_weight = std::ranges::max(weights);
    for (const std::uint32_t weight : weights)
      heights_.push_back(least_height() * most_weight / weight);
    std::iota(order_.begin(), order_.end(), PlanIndex{0});
    if (table.seats_each() == 1) return;
    // Shuffle the partitions differently for each number of members. With a fixed order the last partitions would never
    // move, and the oldest members would share partitions only with each other.
    for (std::size_t i = 1; i < order_.size(); ++i)
      std::swap(order_[i], order_[scattered(std::uint64_t{members_.size()} << 32 | i, i + 1)]);
  }

  void run() {
    even_out(std::numeric_limits<SeatRank>::min(), std::numeric_limits<SeatRank>::max());
    // A path that begins and ends at the same rank keeps the shares even. Take such paths if they lower the cost.
    std::set<SeatRank> tops;
    for (PlanIndex member = 0; member < members_.size(); ++member)
      tops.insert(last_rank(member));
    for (const SeatRank rank : tops)
      pass_all({.lowest_given = rank, .highest_taken = rank, .shorter_than = 0});
  }

 private:
  /// Selects the paths to take. A path begins at a *source*: a member whose last seat is at `lowest_given` or above. It
  /// ends at a *sink*: a member whose next seat would be at `highest_taken` or below.
  struct PathFilter {
    SeatRank lowest_given = 0;
    SeatRank highest_taken = 0;
    Distance shorter_than = kUnreached;
  };

  /// A member's state during one round.
  struct MemberSearch {
    // The partitions whose seats the member may still pass on; the last one is tried first.
    std::vector<PlanIndex> as_primary{};
    std::vector<PlanIndex> as_backup{};
    std::size_t primaries = 0;
    Distance distance = kUnreached;
    bool is_queued = false;

    bool is_exhausted() const noexcept { return as_primary.empty() && as_backup.empty(); }
  };

  /// Members with the same distance, in one list for each zone.
  using Layer = std::vector<std::vector<PlanIndex>>;

  SeatRank least_height() const { return static_cast<SeatRank>(table_.partitions()) + 1; }
  /// The rank of the member's last seat. A high seat counts from its middle, so that shares are rounded fairly.
  SeatRank last_rank(PlanIndex member) const {
    return table_.loads()[member] * heights_[member] - (heights_[member] - least_height()) / 2 -
           (priorities_.empty() ? 0 : priorities_[member]);
  }
  SeatRank next_rank(PlanIndex member) const { return last_rank(member) + heights_[member]; }
  bool is_source(PlanIndex member) const { return last_rank(member) >= filter_.lowest_given; }
  bool is_sink(PlanIndex member) const {
    return next_rank(member) <= filter_.highest_taken && members_[member].distance < filter_.shorter_than;
  }

  /// Evens out the seats with ranks between `from` and `to`. First passes seats from above the average rank to below
  /// it. After that no path crosses the average, so each half is evened out separately.
  void even_out(SeatRank from, SeatRank to) {
    SeatRank lowest_free = to;
    SeatRank highest_occupied = from;
    SeatRank sum = 0;
    SeatRank count = 0;
    for (PlanIndex member = 0; member < members_.size(); ++member) {
      if (last_rank(member) > to || next_rank(member) < from) continue;
      lowest_free = std::min(lowest_free, next_rank(member));
      highest_occupied = std::max(highest_occupied, last_rank(member));
      sum += last_rank(member);
      ++count;
    }
    if (highest_occupied <= lowest_free) return;
    const SeatRank average = std::clamp(sum / count, lowest_free, highest_occupied - 1);
    pass_all({.lowest_given = average + 1, .highest_taken = average});
    even_out(lowest_free, average);
    even_out(average + 1, highest_occupied);
  }

  void pass_all(const PathFilter& filter) {
    filter_ = filter;
    while (has_both_ends()) {
      list_seats();
      find_distances();
      if (!take_shortest_paths()) return;
    }
  }

  bool has_both_ends() const {
    bool has_source = false;
    bool has_room = false;
    for (PlanIndex member = 0; member < members_.size(); ++member) {
      has_source = has_source || is_source(member);
      has_room = has_room || next_rank(member) <= filter_.highest_taken;
    }
    return has_source && has_room;
  }

  void list_seats() {
    for (MemberSearch& member : members_) {
      member.as_primary.clear();
      member.as_backup.clear();
    }
    for (auto p = order_.rbegin(); p != order_.rend(); ++p) {
      for (const PlanIndex member : table_.seated(*p))
        (member == table_.primary(*p) ? members_[member].as_primary : members_[member].as_backup).push_back(*p);
    }
    above_primary_share_ = 0;
    for (MemberSearch& member : members_) {
      member.primaries = member.as_primary.size();
      if (member.primaries > primary_share()) ++above_primary_share_;
    }
  }

  /// Finds each member's distance from the nearest source (Bellman-Ford).
  void find_distances() {
    farthest_ = kUnreached;
    farthest_in_.assign(table_.zones(), kUnreached);
    for (PlanIndex member = 0; member < members_.size(); ++member) {
      members_[member].distance = kUnreached;
      if (is_source(member)) reach(member, 0);
    }
    for (; !queue_.empty(); queue_.pop_front()) {
      const PlanIndex giver = queue_.front();
      members_[giver].is_queued = false;
      for (const PlanIndex p : members_[giver].as_primary)
        reach_takers(giver, p);
      for (const PlanIndex p : members_[giver].as_backup)
        reach_takers(giver, p);
    }
  }

  void reach(PlanIndex member, Distance distance) {
    members_[member].distance = distance;
    if (!std::exchange(members_[member].is_queued, true)) queue_.push_back(member);
  }

  void reach_takers(PlanIndex giver, PlanIndex p) {
    const int saved = table_.cost(p, giver);
    for (const auto& [taker, cost] : table_.candidates(p)) {
      const Distance distance = members_[giver].distance + step_of(cost - saved);
      if (distance < members_[taker].distance && may_take(p, giver, taker)) reach(taker, distance);
    }
    // A loop over all members for each seat would be slow. So skip each zone in which no member's distance can shrink.
    const Distance distance = members_[giver].distance + step_of(SeatTable::kFullCost - saved);
    if (table_.takers() == SeatTable::Takers::candidates || distance >= farthest_) return;
    for (PlanIndex zone = 0; zone < table_.zones(); ++zone) {
      if (distance >= farthest_in_[zone] || !table_.may_pass(p, giver, zone)) continue;
      farthest_in_[zone] = distance;
      for (const PlanIndex taker : table_.members_in(zone)) {
        if (distance < members_[taker].distance && !table_.is_seated(p, taker)) reach(taker, distance);
        farthest_in_[zone] = std::max(farthest_in_[zone], members_[taker].distance);
      }
    }
    farthest_ = std::ranges::max(farthest_in_);
  }

  bool may_take(PlanIndex p, PlanIndex giver, PlanIndex taker) const {
    return !table_.is_seated(p, taker) && table_.may_pass(p, giver, table_.zone_of(taker));
  }

  /// Takes shortest paths until none is left, always from the source with the most seats. Returns false if there is no
  /// path at all.
  bool take_shortest_paths() {
    std::priority_queue<std::pair<SeatRank, PlanIndex>> sources;
    sinks_ = 0;
    for (PlanIndex member = 0; member < members_.size(); ++member) {
      if (members_[member].distance == 0) sources.emplace(last_rank(member), member);
      if (is_sink(member)) ++sinks_;
    }
    if (sinks_ > 0 && table_.takers() == SeatTable::Takers::all_members) list_layers();
    bool has_passed = false;
    while (sinks_ > 0 && !sources.empty()) {
      const PlanIndex source = sources.top().second;
      sources.pop();
      if (!is_source(source) || !give(source)) continue;
      has_passed = true;
      sources.emplace(last_rank(source), source);
    }
    return has_passed;
  }

  void list_layers() {
    layers_.clear();
    for (PlanIndex zone = 0; zone < table_.zones(); ++zone) {
      for (const PlanIndex member : table_.members_in(zone)) {
        Layer& layer = layers_[members_[member].distance];
        if (layer.empty() || table_.zone_of(layer.back().front()) != zone) layer.emplace_back();
        layer.back().push_back(member);
      }
    }
  }

  std::size_t primary_share() const { return table_.partitions() / members_.size(); }

  bool has_too_many_primaries(const MemberSearch& member) const {
    const bool may_round_up = above_primary_share_ <= table_.partitions() % members_.size();
    return member.primaries > primary_share() + (may_round_up ? 1 : 0);
  }

  /// Passes one seat along a shortest path to a sink. A member with too many primaries first gives up partitions of
  /// which it is the primary, so that few other primaries must change later.
  bool give(PlanIndex giver) {
    MemberSearch& member = members_[giver];
    while (!member.is_exhausted()) {
      const bool as_primary =
          member.as_backup.empty() || (!member.as_primary.empty() && has_too_many_primaries(member));
      std::vector<PlanIndex>& seats = as_primary ? member.as_primary : member.as_backup;
      const PlanIndex p = seats.back();
      seats.pop_back();
      if (!give_seat(giver, p)) continue;
      if (as_primary && --member.primaries == primary_share()) --above_primary_share_;
      return true;
    }
    return false;
  }

  bool give_seat(PlanIndex giver, PlanIndex p) {
    const Distance distance = members_[giver].distance;
    const int saved = table_.cost(p, giver);
    for (const auto& [taker, cost] : table_.candidates(p)) {
      if (members_[taker].distance == distance + step_of(cost - saved) && try_pass(p, giver, taker)) return true;
    }
    const auto layer = layers_.find(distance + step_of(SeatTable::kFullCost - saved));
    return layer != layers_.end() && give_to_layer(p, giver, layer->second);
  }

  bool give_to_layer(PlanIndex p, PlanIndex giver, Layer& layer) {
    const auto is_dead_end = [this](PlanIndex taker) { return members_[taker].is_exhausted() && !is_sink(taker); };
    const auto give_to_zone = [&](std::vector<PlanIndex>& takers) {
      const auto takes = [&](PlanIndex taker) { return try_pass(p, giver, taker); };
      return table_.may_pass(p, giver, table_.zone_of(takers.front())) && try_any(takers, takes, is_dead_end);
    };
    return try_any(layer, give_to_zone, [](const std::vector<PlanIndex>& takers) { return takers.empty(); });
  }

  /// Tries the elements in a scattered order until `succeeds` is true. Removes each element that has failed and for
  /// which `is_useless` is true.
  template <typename T, typename Succeeds, typename IsUseless>
  bool try_any(std::vector<T>& elements, Succeeds succeeds, IsUseless is_useless) {
    for (std::size_t untried = elements.size(); untried > 0; --untried) {
      T& element = elements[untried - 1];
      std::swap(element, elements[scattered(++tries_, untried)]);
      if (succeeds(element)) return true;
      if (!is_useless(element)) continue;
      std::swap(element, elements.back());
      elements.pop_back();
    }
    return false;
  }

  /// Passes the seat to `taker`, if the taker is a sink or can pass on another seat.
  bool try_pass(PlanIndex p, PlanIndex giver, PlanIndex taker) {
    const bool ends_here = is_sink(taker);
    if ((!ends_here && members_[taker].is_exhausted()) || !may_take(p, giver, taker)) return false;
    table_.pass(p, giver, taker);
    if (ends_here && !is_sink(taker)) --sinks_;
    if (ends_here || give(taker)) return true;
    table_.pass(p, taker, giver);
    return false;
  }

  SeatTable& table_;
  const std::span<const std::uint32_t> priorities_;
  std::vector<SeatRank> heights_;  ///< by member, in inverse proportion to the weights
  std::vector<MemberSearch> members_;
  std::vector<PlanIndex> order_;  ///< members give their seats away in this order of the partitions
  PathFilter filter_{};
  std::deque<PlanIndex> queue_{};
  std::vector<Distance> farthest_in_{};  ///< by zone: no member has a greater distance
  Distance farthest_ = kUnreached;       ///< the maximum of `farthest_in_`
  std::map<Distance, Layer> layers_{};
  std::size_t sinks_ = 0;
  std::size_t above_primary_share_ = 0;  ///< the number of members with more primaries than `primary_share()`
  std::uint64_t tries_ = 0;
};

}  // namespace

void balance_seats(SeatTable& table, std::span<const std::uint32_t> weights,
                   std::span<const std::uint32_t> priorities) {
  SeatBalancer(table, weights, priorities).run();
}

}  // namespace dht::cluster
