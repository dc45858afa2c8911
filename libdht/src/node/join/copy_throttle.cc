#include "node/join/copy_throttle.h"

#include <algorithm>
#include <utility>

namespace dht::node {
namespace {

constexpr double kIdleOperationsPerS = 250;
constexpr double kBusyOperationsPerS = 2500;

/// The pause after a chunk is this many times as long as the chunk took.
constexpr int kFullPaceFactor = 2;
constexpr int kQuietPaceFactor = 40;
/// Limits a quiet pause, because a chunk seems to take long if the process was interrupted.
constexpr Duration kLongestQuietPause = std::chrono::milliseconds(100);

/// An extra pause after a partition's first chunk, because each move also needs map changes, which occupy all nodes.
constexpr Duration kQuietPausePerPartition = std::chrono::milliseconds(8);
/// If a chunk seems to take longer, the process was paused.
constexpr Duration kLongestWork = std::chrono::milliseconds(500);
constexpr Duration kHeldBackPause = std::chrono::milliseconds(1);

Duration pause_for_load(Duration work, std::uint64_t bytes, const CopyThrottle::Chunk& chunk) {
  Duration quiet =
      std::min(std::max(kQuietPaceFactor * work, base::time_at_rate(bytes, kQuietBytesPerS)), kLongestQuietPause);
  if (chunk.is_first) quiet += kQuietPausePerPartition;
  const Duration full = kFullPaceFactor * work;
  return full + std::chrono::duration_cast<Duration>(std::max(quiet - full, Duration{0}) * chunk.load);
}

}  // namespace

double load_at(std::uint64_t operations_per_s) noexcept {
  const double above_idle = static_cast<double>(operations_per_s) - kIdleOperationsPerS;
  return std::clamp(above_idle / (kBusyOperationsPerS - kIdleOperationsPerS), 0.0, 1.0);
}

CopyThrottle::CopyThrottle(Scheduler& strand, Function<std::optional<Chunk>()> give_chunk, std::uint64_t bytes_per_s,
                           std::uint64_t total_bytes)
    : strand_(strand), give_chunk_(std::move(give_chunk)), bytes_per_s_(bytes_per_s), total_bytes_(total_bytes) {}

void CopyThrottle::wake() {
  if (!is_awake_ && !is_awake_.exchange(true)) strand_.post([this] { go_on(); });
}

void CopyThrottle::go_on() {
  const Instant begun = strand_.now();
  std::optional<Chunk> chunk = give_chunk_();
  if (!chunk) {
    is_awake_ = false;
    // Check again for work: while the flag was still set, `wake` posted no task.
    chunk = give_chunk_();
    if (!chunk || is_awake_.exchange(true)) return;
  }
  const Instant now = strand_.now();
  const std::uint64_t bytes = chunk->total_bytes - std::exchange(total_bytes_, chunk->total_bytes);
  const Duration work = std::min(now - begun, kLongestWork);
  Duration pause = bytes_per_s_ == 0
                       ? pause_for_load(work, bytes, *chunk)
                       : std::max(kFullPaceFactor * work, fixed_rate_.charge(bytes, bytes_per_s_, now) - now);
  if (pace_bytes_per_s_ != 0)
    pause = std::max(pause, std::min(base::time_at_rate(bytes, pace_bytes_per_s_), kLongestWork));
  if (chunk->is_held_back) pause = std::max(pause, kHeldBackPause);
  timer_ = strand_.call_later(pause, [this] { go_on(); });
}

}  // namespace dht::node
