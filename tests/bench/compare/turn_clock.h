// The clock by which the load programs time their turns and requests.
#pragma once

#include <chrono>

namespace turn_clock {

using Clock = std::chrono::steady_clock;

inline double seconds_since(Clock::time_point begin) {
  return std::chrono::duration<double>(Clock::now() - begin).count();
}

}  // namespace turn_clock
