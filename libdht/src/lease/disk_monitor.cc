#include "lease/disk_monitor.h"

#include <chrono>

namespace dht::lease {

Duration disk_allowance(Duration sync_time, Duration lease) {
  // A call may wait for two records, and each of them for an earlier sync.
  constexpr int kSyncsPerCall = 4;
  constexpr Duration kLongestAllowance = std::chrono::hours(24);
  return sync_time <= lease / 8 ? Duration{0} : std::min(kSyncsPerCall * sync_time, kLongestAllowance);
}

void DiskMonitor::sample(std::optional<Instant> writing_since, Duration elapsed, Instant now, Duration lease) {
  if (writing_since && writing_since == writing_since_) {
    pending_ += elapsed;
    return;
  }
  // The peak is replaced only between writes. So it lasts through the next wait, however long that is.
  if (pending_ >= peak_ || now - peak_at_ >= 2 * lease) {
    peak_ = pending_;
    peak_at_ = now;
  }
  writing_since_ = writing_since;
  pending_ = writing_since ? std::min(now - *writing_since, elapsed) : Duration{0};
}

}  // namespace dht::lease
