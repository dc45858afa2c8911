#include "node/join/copy_throttle.h"

#include <algorithm>
#include <utility>

namespace dht::node {
namespace {

/// The pause after a chunk is this many times as long as the chunk took.
constexpr int kFullPaceFactor = 2;
constexpr int kQuietPaceFactor = 40;
/// Limits a quiet pause, because a chunk seems to take long if the process was interrupted.
constexpr Duration kLongestQuietPause = std::chrono::milliseconds(100);

/// An extra pause after a partition's first chunk, because each move also needs map changes, which occupy all nodes.
constexpr Duration kQuietPausePerPartition = std::chrono::milliseconds(8);

Duration pause_after(Duration work, CopyThrottle::Pace pace) {
  if (pace == CopyThrottle::Pace::full) return kFullPaceFactor * work;
  const Duration pause = std::max(kFullPaceFactor * work, std::min(kQuietPaceFactor * work, kLongestQuietPause));
  return pause + (pace == CopyThrottle::Pace::quiet_first_chunk ? kQuietPausePerPartition : Duration{0});
}

}  // namespace

CopyThrottle::CopyThrottle(Scheduler& strand, Function<Pace()> give_chunk)
    : strand_(strand), give_chunk_(std::move(give_chunk)) {}

void CopyThrottle::wake() {
  if (!is_awake_ && !is_awake_.exchange(true)) strand_.post([this] { go_on(); });
}

void CopyThrottle::go_on() {
  const Instant begun = strand_.now();
  Pace pace = give_chunk_();
  if (pace == Pace::idle) {
    is_awake_ = false;
    // Check again for work: while the flag was still set, `wake` posted no task.
    pace = give_chunk_();
    if (pace == Pace::idle || is_awake_.exchange(true)) return;
  }
  timer_ = strand_.call_later(pause_after(strand_.now() - begun, pace), [this] { go_on(); });
}

}  // namespace dht::node
