// Waits for the readiness of a node or server without blocking, and says why a node is not ready. Readiness has no
// event, because it depends on the clock.
//
// Thread rule: any thread.
#pragma once

#include <chrono>
#include <optional>
#include <stop_token>
#include <string>
#include <system_error>

#include <dht/node.h>
#include <dht/table.h>

namespace dht::node {

/// Returns complete sentences.
inline std::string why_not_ready(const NodeStatus& status) {
  if (status.search)
    return status.search->summary.empty() ? "The node is looking for its cluster." : status.search->summary;
  if (!status.outage.empty()) return status.outage;
  if (!status.holds_lease) return "The node has no contact with a majority of the voters.";
  return "The node is leaving its cluster, or is excluded: see status().";
}

/// Empty if no partition is below the minimum of copies.
inline std::string describe_shortage(const NodeStatus& status) {
  if (status.below_minimum == 0) return {};
  return std::to_string(status.below_minimum) + " partitions have fewer copies than the minimum of " +
         std::to_string(status.map->copies.minimum) +
         ", and are not served until another member has a copy. Start or add members";
}

[[noreturn]] inline void throw_not_ready(const NodeStatus& status, std::chrono::milliseconds timeout) {
  throw std::system_error(
      std::make_error_code(std::errc::timed_out),
      why_not_ready(status) + " It goes on trying, but is not ready after " + std::to_string(timeout.count()) + " ms");
}

/// Calls `look` on the table's timers until it has a result for `handler`. Other results: std::errc::timed_out,
/// Errc::cancelled, and Errc::stopped if the table ends.
void poll_readiness(Table& table, Function<std::optional<std::error_code>()> look, std::chrono::milliseconds timeout,
                    const std::stop_token& stop, Function<void(std::error_code)> handler);

}  // namespace dht::node
