#include "node/runtime/departure.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "map/copy_rules.h"
#include "map/node_roles.h"
#include "table/time_budget.h"

namespace dht::node {
namespace {

/// An attempt fails, for example, while the node joins or the leader changes.
constexpr std::chrono::milliseconds kPauseBetweenAttempts{100};
/// Only an answer shows that a program's own event loop still runs.
constexpr std::chrono::milliseconds kPatienceWithLoop{250};

/// Passes a handler to `start`, and waits for what the handler gets.
class AwaitedStatus {
 public:
  template <typename Start>
  explicit AwaitedStatus(Start start) {
    start([promise = promise_](Status status) { promise->set_value(std::move(status)); });
  }

  bool comes_within(std::chrono::milliseconds time) const {
    return result_.wait_for(time) == std::future_status::ready;
  }
  Status get() { return result_.get(); }

 private:
  /// Kept here, too, because a task that the scheduler drops must not break the promise.
  std::shared_ptr<std::promise<Status>> promise_ = std::make_shared<std::promise<Status>>();
  std::future<Status> result_ = promise_->get_future();
};

/// Empty if a hand-over can succeed.
std::string find_obstacle(const NodeStatus& status) {
  if (status.map->find(status.id) == nullptr) return {};  // the leave is ending
  if (!status.has_leader) return "it has no contact with a majority of the voters";
  const auto can_take_over = [&status](const NodeRecord& other) {
    return other.id != status.id && other.state != NodeState::down;
  };
  const auto others = static_cast<std::uint32_t>(std::ranges::count_if(status.map->nodes, can_take_over));
  // A leave lowers an automatic minimum. A stop with a disk does not, but its partitions wait for the node's return.
  const std::uint32_t needed = std::min(status.map->copies.minimum, cluster::fixed_minimum(*status.map));
  if (status.map->nodes.size() > 1 && others < needed) return "too few other members run";
  return {};
}

/// Returns why the node has not handed over, or an empty text.
std::string hand_over(Node& node, std::chrono::milliseconds timeout, DepartingNode facts) {
  if (!facts.may_block) return "it is destroyed on a thread of its own scheduler";
  const auto ping = [&node](StatusHandler done) {
    node.time_source()->post([done = std::move(done)]() mutable { done({}); });
  };
  if (!facts.has_own_threads && !AwaitedStatus(ping).comes_within(std::min(timeout, kPatienceWithLoop)))
    return "its scheduler does not run any more. Stop the event loop after the node's end";
  const auto attempt = [&](StatusHandler done) {
    facts.is_durable ? node.step_aside(std::move(done)) : node.leave_for_good(std::move(done));
  };
  const base::TimeBudget budget(nullptr, timeout);
  std::string failure = fmt::format("it took over {} ms (NodeOptions::leave_timeout)", timeout.count());
  std::optional<AwaitedStatus> running;
  while (!budget.is_spent()) {
    if (std::string obstacle = find_obstacle(node.status()); !obstacle.empty()) return obstacle;
    if (!running) running.emplace(attempt);
    if (!running->comes_within(std::min(kPauseBetweenAttempts, budget.left()))) continue;
    const Status result = running->get();
    running.reset();
    if (!result.code || result.code == Errc::stopped) return result.message;
    failure = result.message;
    std::this_thread::sleep_for(std::min(kPauseBetweenAttempts, budget.left()));
  }
  return failure;
}

}  // namespace

void depart(Node& node, const NodeOptions& options, DepartingNode facts) {
  if (!options.leave_on_destruction) return;
  const std::string failure = hand_over(node, options.leave_timeout, facts);
  if (failure.empty() || !options.log || !cluster::holds_any_partition(*node.map(), node.id())) return;
  options.log(LogLevel::warning, "this node ends while it holds partitions. The hand-over has failed: " + failure);
}

}  // namespace dht::node
