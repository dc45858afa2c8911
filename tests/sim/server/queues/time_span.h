// TimeSpan: the time in which a request has taken effect, if it has.
#pragma once

#include <string>

#include <fmt/format.h>

#include "../observations.h"

namespace sim::server {

inline constexpr Instant kNever{Duration::max()};

struct TimeSpan {
  bool precedes(const TimeSpan& other) const noexcept { return end < other.begin; }
  bool overlaps(const TimeSpan& other) const noexcept { return !precedes(other) && !other.precedes(*this); }
  std::string text() const {
    using dht::testing::in_seconds;
    return fmt::format("{} to {}", in_seconds(begin), end == kNever ? "any time" : in_seconds(end));
  }

  Instant begin = kNever;
  Instant end = kNever;  ///< stays kNever if the outcome is unknown
};

}  // namespace sim::server
