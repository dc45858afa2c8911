// Waits for the readiness of a node or server without blocking. Readiness has no event, because it depends on the
// clock.
//
// Thread rule: any thread.
#pragma once

#include <chrono>
#include <optional>
#include <stop_token>
#include <system_error>

#include <dht/table.h>

namespace dht::node {

/// Calls `look` on the table's timers until it has a result for `handler`. Other results: std::errc::timed_out,
/// Errc::cancelled, and Errc::stopped if the table ends.
void poll_readiness(Table& table, Function<std::optional<std::error_code>()> look, std::chrono::milliseconds timeout,
                    const std::stop_token& stop, Function<void(std::error_code)> handler);

}  // namespace dht::node
