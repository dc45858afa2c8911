// LuaService: gives a RedisService a real interpreter that runs in tasks of a scheduler. Its CPU clock advances with
// each reading, so that an endless loop ends after the same work on any machine.
//
// Thread rule: one thread.
#pragma once

#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include "lua/interpreter.h"
#include "redis/scripts/script_router.h"

namespace dhtd::testing {

struct NoMembers final : dht::base::MemberCalls {
  void ask(dht::ClusterMapPtr, std::string, std::optional<std::string>,
           dht::base::MemberAnswersHandler handler) override {
    handler({});
  }
  void call(dht::ClusterMapPtr, dht::NodeId, std::string, dht::Function<bool()>, CallHandler handler) override {
    handler(dht::Errc::unreachable, {});
  }
};

class LuaService final : public redis::ScriptExecutor {
 public:
  LuaService(redis::RedisService& service, dht::Scheduler& scheduler, dht::base::MemberCalls& members)
      : router(service, *this, members), scheduler_(scheduler) {
    service.lua = &router;
  }

  void post(redis::ScriptPace pace, dht::base::Tenant tenant, Task task) override {
    tenants.push_back(tenant);
    slow_tasks += pace == redis::ScriptPace::slow ? 1 : 0;
    dht::Function<void()> run = [this, task = std::move(task)]() mutable { task(interpreter_.get()); };
    holds_tasks ? held_tasks.push_back(std::move(run)) : scheduler_.post(std::move(run));
  }

  redis::ScriptRouter router;
  std::vector<dht::base::Tenant> tenants;  ///< one for each task
  int slow_tasks = 0;
  bool holds_tasks = false;  ///< like busy threads
  std::vector<dht::Function<void()>> held_tasks;
  dht::Duration time_of_reading = std::chrono::microseconds(10);

 private:
  dht::Scheduler& scheduler_;
  dht::Duration cpu_time_{};
  std::unique_ptr<redis::Interpreter> interpreter_ = lua::make_interpreter(
      {.now = [this] { return dht::Instant{cpu_time_ += time_of_reading}; }, .cpu_time = [this] { return cpu_time_; }});
};

}  // namespace dhtd::testing
