#include "model/hybrid_clock.h"

#include <algorithm>

#include "base/assert.h"

namespace dht::base {

namespace {
constexpr unsigned kCounterBits = 16;
constexpr std::uint64_t kMillisecondsMask = (std::uint64_t{1} << (64 - kCounterBits)) - 1;
}  // namespace

std::uint64_t HybridClock::version_at(std::uint64_t wall_ms) noexcept {
  return (wall_ms & kMillisecondsMask) << kCounterBits;
}

std::uint64_t HybridClock::next(std::uint64_t wall_ms, bool is_for_head) noexcept {
  const std::uint64_t physical = version_at(wall_ms);
  DHT_ASSERT(physical < kLimit);
  if (last_ <= highest_plausible(wall_ms)) {
    last_before_ahead_ = 0;
  } else if (last_before_ahead_ == 0) {
    last_before_ahead_ = last_;
  }
  // If the counter overflows, it increases the milliseconds. Versions are then ahead until the wall clock catches up.
  last_ = version_from(std::max(last_ + 1, physical), is_for_head);
  DHT_ASSERT(last_ != 0);  // no overflow: there are 2^63 versions above the limit
  return last_;
}

void HybridClock::observe(std::uint64_t version) noexcept {
  DHT_ASSERT(version < kLimit);
  last_ = std::max(last_, version);
}

void HybridClock::raise_floor(std::uint64_t floor) noexcept {
  observe(floor);
  floor_ = std::max(floor_, floor);
}

std::uint64_t HybridClock::highest_plausible(std::uint64_t wall_ms) const noexcept {
  return std::max(version_at(wall_ms), floor_) + version_at(kMostAheadMs);
}

ImplausibleVersions HybridClock::wrong_versions(std::uint64_t wall_ms) const noexcept {
  ImplausibleVersions wrong{.above = highest_plausible(wall_ms)};
  if (last_before_ahead_ != 0) wrong.up_to = last_before_ahead_;
  return wrong;
}

}  // namespace dht::base
