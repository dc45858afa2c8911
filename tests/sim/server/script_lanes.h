// ScriptLanes: the script threads of one server on virtual time, with a real interpreter. Each reading of its CPU clock
// advances that clock, so a script reaches its limits after the same work on any machine.
#pragma once

#include <array>
#include <memory>

#include "lua/task_queue.h"
#include "observations.h"

namespace sim::server {

class ScriptLanes final : public dhtd::redis::ScriptExecutor {
 public:
  ScriptLanes(dht::Scheduler& scheduler, std::uint64_t seed);

  void post(dhtd::redis::ScriptPace pace, dht::base::Tenant tenant, Task task) override;
  /// Begins no further task for this time, as if other clients ran slow scripts.
  void occupy(Duration time);
  /// As in lua::ScriptThreads.
  void stop();

  bool is_in_task() const noexcept { return is_in_task_; }
  bool is_idle() const noexcept { return lanes_[0].tasks.empty() && lanes_[1].tasks.empty(); }
  /// The time since the end of the last `occupy` or long script. It is negative before that end.
  Duration time_since_busy() const { return scheduler_.now() - busy_until_; }

 private:
  struct Lane {
    dhtd::lua::TaskQueue tasks;
    Instant free_at;
    std::unique_ptr<dht::Scheduler::Timer> timer;
  };

  void plan(Lane& lane);
  void run_first(Lane& lane);

  dht::Scheduler& scheduler_;
  Dice dice_;
  Duration cpu_time_{};
  std::unique_ptr<dhtd::redis::Interpreter> interpreter_;
  std::array<Lane, 2> lanes_;  ///< for quick and for slow scripts
  Instant busy_until_;
  bool is_in_task_ = false;
  bool is_stopped_ = false;
};

}  // namespace sim::server
