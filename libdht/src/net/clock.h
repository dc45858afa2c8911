// The clock of an AsioScheduler.
//
// Thread rule: any thread.
#pragma once

#include <chrono>
#include <ctime>

#include <dht/scheduler.h>

#include "base/assert.h"

namespace dht::net {

// Leases need a clock that runs while the machine sleeps. It must not be coarse, because a lease could expire late.
#if defined(__APPLE__)
inline constexpr clockid_t kClock =
    CLOCK_MONOTONIC_RAW;  // mach_continuous_time; CLOCK_MONOTONIC derives from the wall clock
#else
inline constexpr clockid_t kClock = CLOCK_BOOTTIME;
#endif

inline Instant read_clock() {
  timespec time{};
  DHT_ASSERT(clock_gettime(kClock, &time) == 0);
  return {std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec)};
}

}  // namespace dht::net
