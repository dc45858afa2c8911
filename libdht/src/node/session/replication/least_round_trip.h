// LeastRoundTrip: the shortest round trip of the last ten seconds. Longer ones include queueing, which a larger window
// would worsen.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <chrono>
#include <deque>

#include <dht/scheduler.h>

namespace dht::node {

class LeastRoundTrip {
 public:
  void add(Duration time, Instant now) {
    constexpr Duration kRemembered = std::chrono::seconds(10);
    std::erase_if(samples_, [&](const Sample& sample) { return sample.time >= time || now - sample.at > kRemembered; });
    samples_.push_back({time, now});
  }
  /// Zero before the first sample.
  Duration get() const noexcept { return samples_.empty() ? Duration{0} : samples_.front().time; }

 private:
  struct Sample {
    Duration time;
    Instant at;
  };

  std::deque<Sample> samples_;  ///< ascending in both fields
};

}  // namespace dht::node
