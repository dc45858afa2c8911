#include "plan/seat_table.h"

#include <utility>

#include "base/assert.h"

namespace dht::cluster {

SeatTable::SeatTable(std::size_t seats_each, std::vector<PlanIndex> zone_of, Takers takers)
    : seats_each_(seats_each), zone_of_(std::move(zone_of)), takers_(takers), loads_(zone_of_.size()) {
  DHT_ASSERT(seats_each_ >= 1 && seats_each_ <= members());
  zones_.resize(std::ranges::max(zone_of_) + std::size_t{1});
  for (PlanIndex member = 0; member < members(); ++member)
    zones_[zone_of_[member]].members.push_back(member);

  // In each round, allow each zone one more seat if it has another member.
  for (std::size_t allowed = 0; allowed < seats_each_;) {
    spare_seats_ = seats_each_ - allowed;
    for (Zone& zone : zones_) {
      zone.least = zone.most;
      zone.most = std::min(zone.most + 1, zone.members.size());
      allowed += zone.most - zone.least;
    }
  }
}

void SeatTable::add_partition(std::span<const Candidate> candidates, PlanIndex primary) {
  const std::size_t first_seat = seated_.size();
  std::size_t spare = spare_seats_;
  const auto seat_if_allowed = [&](PlanIndex member) {
    const auto others = std::span(seated_).subspan(first_seat);
    const Zone& zone = zones_[zone_of(member)];
    const std::size_t in_zone = count_in(zone_of(member), others);
    if (in_zone >= (spare > 0 ? zone.most : zone.least) || std::ranges::count(others, member) != 0) return;
    if (in_zone >= zone.least) --spare;
    seated_.push_back(member);
    ++loads_[member];
  };
  for (const Candidate& candidate : candidates) {
    candidates_.push_back(candidate);
    seat_if_allowed(candidate.member);
  }
  // Scatter the other seats, so that each member shares its partitions with many others.
  for (std::uint64_t seed = std::uint64_t{partitions()} << 32; seated_.size() < first_seat + seats_each_; seed += 2) {
    DHT_ASSERT(takers_ == Takers::all_members);
    const std::vector<PlanIndex>& in_zone = zones_[scattered(seed, zones())].members;
    seat_if_allowed(in_zone[scattered(seed + 1, in_zone.size())]);
  }
  first_candidate_.push_back(static_cast<std::uint32_t>(candidates_.size()));
  primaries_.push_back(primary);
}

void SeatTable::pass(PlanIndex p, PlanIndex giver, PlanIndex taker) noexcept {
  DHT_ASSERT(is_seated(p, giver) && !is_seated(p, taker));
  std::ranges::replace(std::span(seated_).subspan(p * seats_each_, seats_each_), giver, taker);
  --loads_[giver];
  ++loads_[taker];
}

}  // namespace dht::cluster
