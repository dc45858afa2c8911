// CopyWatchdog: notices that this node has learners, but that none of their copies advances.
//
// A stream has a timeout only while it waits for its learner. The watchdog covers the rest: a copy that waits in this
// node, for its turn or for the disk. It counts checks and not time, so a pause of the process does not set it off.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include <dht/scheduler.h>

namespace dht::node {

class CopyWatchdog {
 public:
  static constexpr int kPatienceInLeases = 10;

  /// True once in each lease. Then call `check`.
  bool is_due(Instant now) const noexcept { return now >= next_check_; }

  /// `is_stuck`: a copy is unfinished, and waits neither for a learner nor for a limit. Returns true if this has lasted
  /// too long without progress. The caller then gives the copies up, so that the leader begins them again.
  bool check(bool is_stuck, Instant now, Duration lease) noexcept {
    next_check_ = now + lease;
    const bool is_calm = std::exchange(has_progress_, false) || !is_stuck;
    calm_checks_ = is_calm ? std::min(calm_checks_ + 1, kPatienceInLeases) : 0;
    if (calm_checks_ >= kPatienceInLeases / 2) stalled_since_.reset();
    if (is_calm) {
      stuck_checks_ = 0;
      return false;
    }
    if (++stuck_checks_ % kPatienceInLeases != 0) return false;
    if (!stalled_since_) stalled_since_ = now - kPatienceInLeases * lease;
    return true;
  }

  void note_progress() noexcept { has_progress_ = true; }

  /// Set from the moment when `check` returns true. It outlasts the restart of the copies, which may stall again.
  std::optional<Instant> stalled_since() const noexcept { return stalled_since_; }

 private:
  Instant next_check_{Duration::min()};
  bool has_progress_ = false;  ///< since the last check
  int stuck_checks_ = 0;
  int calm_checks_ = 0;
  std::optional<Instant> stalled_since_;
};

}  // namespace dht::node
