// LaggingLoops: gives each process two event loops, as dhtd has them: one for the membership and one for the data. Each
// loop runs its tasks in order, and now and then falls behind by itself.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include <dht/testing/cluster.h>

#include "dice.h"

namespace dht::testing::simulation {

class LaggingLoops {
 public:
  /// The share of the runs with two loops.
  static constexpr unsigned kPercent = 30;
  /// A seed for `dice` of its own, so that the other runs do not depend on these draws.
  static Dice dice_of(std::uint64_t seed) { return Dice(seed ^ (std::uint64_t{1} << 62U)); }

  LaggingLoops(bool is_on, std::uint64_t seed) : is_on_(is_on), dice_(seed) {}

  /// Part of a ProcessHook. This object must outlive the result.
  std::shared_ptr<void> give_to(const NewProcess& process);
  /// Sets how far the loops may fall behind at a time.
  void set_longest_lags(Duration data, Duration control) noexcept {
    data_lag_ = data;
    control_lag_ = control;
  }
  /// A loop that has run nothing for this long was paused, and may return much later than the other.
  void lag_after_pauses_of(Duration pause) noexcept { pause_ = pause; }
  /// Stops the data loop of a process until `resume_all`.
  void freeze(std::size_t place);
  void resume_all();

 private:
  class Loop;

  const bool is_on_;
  Dice dice_;
  Duration data_lag_{0};
  Duration control_lag_{0};
  Duration pause_ = Duration::max();
  std::map<std::size_t, std::weak_ptr<Loop>> data_loops_;
};

}  // namespace dht::testing::simulation
