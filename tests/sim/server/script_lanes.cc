#include "script_lanes.h"

#include <algorithm>
#include <utility>

#include "base/handler_scope.h"
#include "lua/interpreter.h"

namespace sim::server {
namespace {

constexpr Duration kTimeOfReading = 250us;
constexpr Duration kLongScript = 100ms;

}  // namespace

ScriptLanes::ScriptLanes(dht::Scheduler& scheduler, std::uint64_t seed)
    : scheduler_(scheduler),
      dice_(seed),
      interpreter_(dhtd::lua::make_interpreter({.now = [this] { return Instant{cpu_time_ += kTimeOfReading}; },
                                                .cpu_time = [this] { return cpu_time_; }})) {}

void ScriptLanes::post(dhtd::redis::ScriptPace pace, dht::base::Tenant tenant, Task task) {
  if (is_stopped_) return task(nullptr);
  Lane& lane = lanes_[pace == dhtd::redis::ScriptPace::slow ? 1 : 0];
  const bool was_empty = lane.tasks.empty();
  lane.tasks.push(pace, tenant, std::move(task));
  if (was_empty) plan(lane);
}

void ScriptLanes::plan(Lane& lane) {
  if (lane.tasks.empty()) return;
  const Duration wait = std::max(lane.free_at - scheduler_.now(), dice_.any_scale(5us, 2ms));
  lane.timer = scheduler_.call_later(wait, [this, &lane] { run_first(lane); });
}

void ScriptLanes::run_first(Lane& lane) {
  const dht::base::HandlerScope scope;
  const Duration before = cpu_time_;
  is_in_task_ = true;
  auto [tenant, task] = lane.tasks.pop();
  std::exchange(task, nullptr)(interpreter_.get());
  lane.tasks.charge(tenant, cpu_time_ - before);
  is_in_task_ = false;
  lane.free_at = scheduler_.now() + (cpu_time_ - before);
  if (cpu_time_ - before > kLongScript) busy_until_ = std::max(busy_until_, lane.free_at);
  plan(lane);
}

void ScriptLanes::occupy(Duration time) {
  busy_until_ = std::max(busy_until_, scheduler_.now() + time);
  for (Lane& lane : lanes_) {
    lane.free_at = busy_until_;
    plan(lane);
  }
}

void ScriptLanes::stop() {
  is_stopped_ = true;
  for (Lane& lane : lanes_) {
    lane.timer.reset();
    while (!lane.tasks.empty())
      lane.tasks.pop().second(nullptr);
  }
}

}  // namespace sim::server
