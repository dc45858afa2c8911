// TaskQueue: the order of the tasks that wait for a script thread. Each token gets an equal share of the time, however
// many tasks it has. The time of a task is known only afterwards, so a later turn of its token pays for it.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "base/fair_queue.h"
#include "redis/scripts/interpreter.h"

namespace dhtd::lua {

class TaskQueue {
 public:
  using Task = redis::ScriptExecutor::Task;
  using Tenant = dht::base::Tenant;

  bool empty() const noexcept { return turns_.empty(); }
  void push(redis::ScriptPace pace, Tenant tenant, Task task) {
    Share& share = shares_[tenant];
    if (share.empty()) add_turn(tenant, share);
    (pace == redis::ScriptPace::untried ? share.untried : share.tasks).push_back(std::move(task));
  }
  /// A quick script waits for at most two untried ones of its token, however many there are.
  std::pair<Tenant, Task> pop() {
    const Tenant tenant = turns_.pop();
    Share& share = shares_[tenant];
    const bool takes_untried = !share.untried.empty() && (share.tasks.empty() || share.before_untried == 0);
    std::deque<Task>& source = takes_untried ? share.untried : share.tasks;
    Task task = std::move(source.front());
    source.pop_front();
    share.before_untried = takes_untried ? share.tasks.size() : std::max<std::size_t>(share.before_untried, 1) - 1;
    if (!share.empty()) add_turn(tenant, share);
    return {tenant, std::move(task)};
  }
  void charge(Tenant tenant, dht::Duration time) { shares_[tenant].unpaid += time; }

 private:
  struct Share {
    std::deque<Task> tasks;
    std::deque<Task> untried;
    std::size_t before_untried = 0;  ///< so many of `tasks` come first
    dht::Duration unpaid{};

    bool empty() const noexcept { return tasks.empty() && untried.empty(); }
  };

  /// No turn is free, so that tokens alternate before their times are known.
  void add_turn(Tenant tenant, Share& share) {
    turns_.push(tenant, tenant, 1 + std::exchange(share.unpaid, {}).count());
  }

  std::map<Tenant, Share> shares_;
  dht::base::FairQueue<Tenant> turns_{0};  ///< one for each share that has tasks
};

}  // namespace dhtd::lua
