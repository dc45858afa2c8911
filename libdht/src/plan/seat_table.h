// SeatTable: the planner's assignment of members to partitions. A *seat* is a place for one member in one partition: a
// copy, or the role of the primary. All partitions have the same number of seats. The seats of a partition belong to
// different members, and are always spread over the zones as evenly as possible.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <vector>

namespace dht::cluster {

/// The planner numbers members, zones and partitions from 0.
using PlanIndex = std::uint32_t;
inline constexpr PlanIndex kNoMember = std::numeric_limits<PlanIndex>::max();

/// Returns a number below `limit` that looks random, but depends only on `seed`.
constexpr std::size_t scattered(std::uint64_t seed, std::size_t limit) noexcept {
  constexpr std::uint64_t kOdd = 0x9e37'79b9'7f4a'7c15U;
  seed *= kOdd;
  return static_cast<std::size_t>((((seed ^ (seed >> 29)) * kOdd) >> 32) * limit >> 32);
}

class SeatTable {
 public:
  /// Who may take a seat of a partition.
  enum class Takers { candidates, all_members };
  /// The cost of a seat for a member that is not among the partition's candidates.
  static constexpr int kFullCost = 1;

  struct Candidate {
    PlanIndex member = 0;
    int cost = 0;  ///< 0 or kFullCost
  };

  /// `zone_of` has the zone of each member. There must be at least `seats_each` members.
  SeatTable(std::size_t seats_each, std::vector<PlanIndex> zone_of, Takers takers);

  /// Adds a partition, and fills its seats at the least cost. The cheapest `candidates` must come first. `primary` is
  /// the partition's present primary, or kNoMember.
  void add_partition(std::span<const Candidate> candidates, PlanIndex primary);

  std::size_t seats_each() const noexcept { return seats_each_; }
  std::size_t partitions() const noexcept { return primaries_.size(); }
  std::size_t members() const noexcept { return zone_of_.size(); }
  std::size_t zones() const noexcept { return zones_.size(); }
  Takers takers() const noexcept { return takers_; }
  PlanIndex zone_of(PlanIndex member) const noexcept { return zone_of_[member]; }
  std::span<const PlanIndex> members_in(PlanIndex zone) const noexcept { return zones_[zone].members; }
  /// The number of seats of each member.
  std::span<const std::uint32_t> loads() const noexcept { return loads_; }

  PlanIndex primary(PlanIndex p) const noexcept { return primaries_[p]; }
  std::span<const PlanIndex> seated(PlanIndex p) const noexcept { return {&seated_[p * seats_each_], seats_each_}; }
  bool is_seated(PlanIndex p, PlanIndex member) const noexcept { return std::ranges::count(seated(p), member) != 0; }

  std::span<const Candidate> candidates(PlanIndex p) const noexcept {
    return std::span(candidates_).subspan(first_candidate_[p], first_candidate_[p + 1] - first_candidate_[p]);
  }

  int cost(PlanIndex p, PlanIndex member) const noexcept {
    for (const Candidate& candidate : candidates(p)) {
      if (candidate.member == member) return candidate.cost;
    }
    return kFullCost;
  }

  /// True if the seats stay evenly spread over the zones when `giver` passes its seat to a member of `zone`.
  bool may_pass(PlanIndex p, PlanIndex giver, PlanIndex zone) const noexcept {
    const PlanIndex own = zone_of(giver);
    return own == zone ||
           (count_in(zone, seated(p)) < zones_[zone].most && count_in(own, seated(p)) > zones_[own].least);
  }

  void pass(PlanIndex p, PlanIndex giver, PlanIndex taker) noexcept;

 private:
  struct Zone {
    std::vector<PlanIndex> members{};
    // The zone has between `least` and `most` seats of each partition.
    std::size_t least = 0;
    std::size_t most = 0;
  };

  std::size_t count_in(PlanIndex zone, std::span<const PlanIndex> members) const noexcept {
    return static_cast<std::size_t>(std::ranges::count(members, zone, [this](PlanIndex one) { return zone_of(one); }));
  }

  std::size_t seats_each_;
  std::vector<PlanIndex> zone_of_;
  Takers takers_;
  std::vector<Zone> zones_;
  std::size_t spare_seats_ = 0;  ///< the seats of a partition that are left when each zone has its `least`
  std::vector<std::uint32_t> loads_;
  std::vector<PlanIndex> primaries_;
  std::vector<PlanIndex> seated_;                  ///< `seats_each_` members for each partition
  std::vector<Candidate> candidates_;              ///< of all partitions, one after the other
  std::vector<std::uint32_t> first_candidate_{0};  ///< by partition; the last element is the size of `candidates_`
};

}  // namespace dht::cluster
