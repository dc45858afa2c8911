#include "node/runtime/last_leave.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "map/node_roles.h"
#include "table/time_budget.h"

namespace dht::node {
namespace {

/// An attempt fails, for example, while the node joins or the leader changes.
constexpr std::chrono::milliseconds kPauseBetweenLeaves{100};

/// Returns nullopt if the handler that `start` gets is not called within `time`.
template <typename Start>
std::optional<Status> await_status(std::chrono::milliseconds time, Start start) {
  std::promise<Status> promise;
  std::future<Status> result = promise.get_future();
  const auto kept = std::make_shared<std::promise<Status>>(std::move(promise));  // a dropped task must not break it
  start([kept](Status status) { kept->set_value(std::move(status)); });
  if (result.wait_for(time) != std::future_status::ready) return std::nullopt;
  return result.get();
}

/// Returns why the node is still a member, or an empty text.
std::string leave_within(Node& node, std::chrono::milliseconds timeout) {
  const base::TimeBudget budget(nullptr, timeout);
  const auto ping = [&](StatusHandler done) {
    node.time_source()->post([done = std::move(done)]() mutable { done({}); });
  };
  // A live scheduler answers within a lease, or the node is marked down anyway.
  const std::chrono::milliseconds lease(std::max(node.map()->settings.lease_ms, 1000U));
  if (!await_status(std::min(timeout, 2 * lease), ping)) return "its scheduler does not run any more";
  std::string failure = fmt::format("the hand-over took over {} ms (NodeOptions::leave_timeout)", timeout.count());
  while (!budget.is_spent()) {
    const auto result = await_status(budget.left(), [&](StatusHandler done) { node.leave_for_good(std::move(done)); });
    if (!result) break;
    if (!result->code) return {};
    failure = result->message;
    std::this_thread::sleep_for(std::min(kPauseBetweenLeaves, budget.left()));
  }
  return failure;
}

}  // namespace

void leave_or_warn(Node& node, const NodeOptions& options, bool may_block) {
  std::string advice = "Set NodeOptions::leave_on_destruction, or use dht::Client if this program need not hold data";
  if (options.leave_on_destruction) {
    const std::string failure =
        may_block ? leave_within(node, options.leave_timeout) : "it is destroyed on a thread of its own scheduler";
    if (failure.empty()) return;
    advice = "It could not leave: " + failure;
  }
  if (!options.log || !cluster::holds_any_partition(*node.map(), node.id())) return;
  options.log(LogLevel::warning,
              "this node ends while it holds partitions, so the other members see a crash. " + advice);
}

}  // namespace dht::node
