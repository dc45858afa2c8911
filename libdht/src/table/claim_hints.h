// ClaimHints: what the transactions on one table have learned for their claims.
//
// Thread rule: may be used from any thread.
#pragma once

#include <chrono>
#include <cstdint>

#include <dht/scheduler.h>

#include "base/mutex.h"
#include "table/contended_keys.h"

namespace dht::base {

/// Estimates how far this machine's wall clock is ahead of the cluster's time, which a client does not know. With a
/// wrong clock, its transactions would be younger than all others, or older. No version is from the future, so each
/// gives an upper bound, and that of a busy key a close one.
class ClockLead {
 public:
  void observe(std::int64_t bound_ms, Instant now) {
    const Lock lock(mutex_);
    if (now < valid_until_ && bound_ms >= lead_ms_) return;
    lead_ms_ = bound_ms;
    valid_until_ = now + kValidity;
  }
  std::int64_t ms() const {
    const Lock lock(mutex_);
    return lead_ms_;
  }

 private:
  static constexpr std::chrono::seconds kValidity{5};  ///< because a wall clock may jump

  mutable Mutex mutex_;
  std::int64_t lead_ms_ DHT_GUARDED_BY(mutex_) = 0;
  Instant valid_until_ DHT_GUARDED_BY(mutex_){Duration::min()};
};

struct ClaimHints {
  ContendedKeys contended;
  ClockLead clock_lead;
};

}  // namespace dht::base
