// TimePoll: finds the cluster time for a restarted node that has not heard from a leader yet.
//
// A member that has kept running knows the time. A restarted one only estimates it from its wall clock. Of the voters'
// estimates the median counts, and of two middle ones the earlier, so one wrong clock expires no entry early.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/scheduler.h>

namespace dht::lease {

class TimePoll {
 public:
  /// Notes that the clock of `node` shows at least `time` at the moment `now`.
  void note(NodeId node, std::chrono::nanoseconds time, bool is_estimate, Instant now) {
    readings_[node] = {time - now.since_start, is_estimate};
  }

  /// Returns nullopt if the readings tell no more than the node's own estimate.
  std::optional<std::chrono::nanoseconds> time_at(Instant now, const ClusterMap& map) const {
    std::vector<Duration> known;
    std::vector<Duration> estimates;
    for (const auto& [node, reading] : readings_) {
      if (!reading.is_estimate) known.push_back(reading.ahead);
      if (reading.is_estimate && map.is_voter(node)) estimates.push_back(reading.ahead);
    }
    const bool has_enough_voters = std::max(map.voters.size(), map.next_voters.size()) >= kFewestVoters;
    if (known.empty() && (!has_enough_voters || estimates.size() < 2)) return std::nullopt;
    std::vector<Duration>& best = known.empty() ? estimates : known;
    std::ranges::sort(best);
    return now.since_start + best[(best.size() - 1) / 2];
  }

 private:
  static constexpr std::size_t kFewestVoters = 3;  ///< of fewer, one clock is no minority

  struct Reading {
    Duration ahead{};  ///< of `Instant::since_start`
    bool is_estimate = false;
  };

  std::map<NodeId, Reading> readings_;
};

}  // namespace dht::lease
