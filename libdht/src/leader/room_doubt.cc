#include "leader/room_doubt.h"

#include <algorithm>
#include <utility>

#include "base/saturating.h"

namespace dht::cluster {

bool RoomDoubt::update(const NodeReport& before, const NodeReport& report, Instant now, Duration lease) {
  constexpr unsigned kMostHalvings = 63;
  constexpr unsigned kFirstWaitInLeases = 30;
  constexpr unsigned kMostDoublings = 5;
  constexpr std::uint64_t kClearPart = 16;
  constexpr unsigned kHalvingsOfAllLevels = 15;
  const Space space = report.usage.space.value_or(Space{});
  const std::uint64_t level = space.rescue_level_bytes;
  if (report.copies.given_up > before.copies.given_up && std::exchange(has_tried_again_, false)) {
    halvings_ = std::min(2 * halvings_ + 1, kMostHalvings);
    concerns_rescue_ |=
        halvings_ >= kHalvingsOfAllLevels || space.used_bytes >= space.repair_level_bytes / 2 + level / 2;
    until_ = now + lease * (kFirstWaitInLeases << timeouts_);
    level_bytes_ = level;
    held_bytes_ = report.copies.held_bytes;
    return true;
  }
  if (!exists()) return false;
  held_bytes_ = std::max(held_bytes_, report.copies.held_bytes);
  // A full storage that tells no size has its used bytes as its level, so a higher level alone is not more room.
  const std::uint64_t gained_bytes = saturating_sub(level, std::max(level_bytes_, space.used_bytes));
  const bool has_more_room = (level_bytes_ != 0 && gained_bytes > level_bytes_ / kClearPart) ||
                             report.copies.held_bytes < held_bytes_ - held_bytes_ / kClearPart ||
                             report.usage.uptime_ms < before.usage.uptime_ms;
  if (!has_more_room && now < until_) return false;
  timeouts_ = has_more_room ? 0 : std::min(timeouts_ + 1, kMostDoublings);
  halvings_ = 0;
  concerns_rescue_ = false;
  return true;
}

}  // namespace dht::cluster
