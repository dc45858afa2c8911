#include "leader/health/wrong_clocks.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>

namespace dht::cluster {

std::vector<Warning> warn_of_clocks(const LeaderContext& context, Duration cluster_time) {
  constexpr std::int64_t kMostOffMs = 60'000;
  constexpr std::uint64_t kLatestWallMs = std::uint64_t{1} << 48U;
  constexpr std::size_t kMostClockWarnings = 8;
  std::vector<Warning> clocks;
  for (const auto& [node, member] : context.members.all()) {
    if (member.wall_ms == 0 || is_down(*context.map, node)) continue;
    const std::int64_t then_ms = (cluster_time - (context.now - member.reported_time)) / std::chrono::milliseconds(1);
    clocks.push_back({.kind = Warning::Kind::wrong_clock,
                      .node = node,
                      .clock_ahead_ms = static_cast<std::int64_t>(std::min(member.wall_ms, kLatestWallMs)) - then_ms});
  }
  if (clocks.empty()) return clocks;
  std::ranges::sort(clocks, {}, &Warning::clock_ahead_ms);
  const std::int64_t lower_ms = clocks[(clocks.size() - 1) / 2].clock_ahead_ms;
  const std::int64_t upper_ms = clocks[clocks.size() / 2].clock_ahead_ms;
  for (Warning& clock : clocks)
    clock.clock_ahead_ms -= std::abs(lower_ms) < std::abs(upper_ms) ? lower_ms : upper_ms;
  std::erase_if(clocks, [](const Warning& clock) { return std::abs(clock.clock_ahead_ms) <= kMostOffMs; });
  clocks.resize(std::min(clocks.size(), kMostClockWarnings));
  return clocks;
}

}  // namespace dht::cluster
