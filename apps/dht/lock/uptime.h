// The clock of the deadlines of a lock.
//
// Thread rule: a plain function.
#pragma once

#include <ctime>

namespace dht_tool {

/// The seconds of a monotonic clock that is the same in all processes, and counts a suspension.
inline double uptime_s() noexcept {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / 1e9;
}

}  // namespace dht_tool
