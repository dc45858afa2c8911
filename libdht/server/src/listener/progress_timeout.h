// ProgressTimeout: decides whether a connection has made no progress for too long. It counts sweeps: the regular checks
// of all connections by one timer. So no request reads the clock, and no connection has its own timer.
//
// Thread rule: used only from the thread of its connection.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include <dht/defaults.h>

#include "listener/protocol.h"

namespace dhtd::listener {

struct Timeouts {
  /// Between two requests, or while a body or an answer makes no progress.
  std::chrono::milliseconds idle = dht::kDefaultIdleTimeout;
  std::chrono::milliseconds header = dht::kDefaultHeaderTimeout;  ///< for the whole head of a request to arrive
  std::chrono::milliseconds linger{2'000};  ///< for a client to read the last answer and close its side
  /// For a client that cannot send any more to begin reading its answers. A slow reader is only held back.
  std::chrono::milliseconds backlog{3'000};

  /// The time between two checks of all connections. A time-out is at most two checks late.
  std::chrono::milliseconds sweep_period() const noexcept {
    return std::clamp(std::min({idle, header, linger}) / 4, std::chrono::milliseconds(1),
                      std::chrono::milliseconds(1000));
  }
};

class ProgressTimeout {
 public:
  /// Returns true if the phase has made no progress for its whole time-out. Call this at every sweep.
  bool exhausted(Phase phase, std::uint64_t progress, const Timeouts& timeouts) noexcept {
    if (phase != phase_ || progress != progress_) {
      phase_ = phase;
      progress_ = progress;
      sweeps_ = 0;
      return false;
    }
    ++sweeps_;
    switch (phase) {
      case Phase::answering:
        return false;  // no time-out: a join may take long
      case Phase::head:
        return lasted(timeouts.header, timeouts);
      case Phase::idle:
      case Phase::body:
      case Phase::writing:
        return lasted(timeouts.idle, timeouts);
    }
    return false;
  }

  /// True if there was progress between the last two sweeps.
  bool had_progress() const noexcept { return sweeps_ == 0; }
  /// True if there was no progress for `limit`.
  bool lasted(std::chrono::milliseconds limit, const Timeouts& timeouts) const noexcept {
    return timeouts.sweep_period() * sweeps_ >= limit;
  }

 private:
  Phase phase_ = Phase::idle;
  std::uint64_t progress_ = 0;
  std::uint32_t sweeps_ = 0;
};

}  // namespace dhtd::listener
