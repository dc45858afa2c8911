#include "base/closable_scheduler.h"

#include <atomic>
#include <mutex>
#include <utility>

#include "base/handler_scope.h"

namespace dht::base {

struct ClosableScheduler::Gate {
  std::mutex mutex;
  std::atomic<bool> open = true;
};

ClosableScheduler::ClosableScheduler(Scheduler& behind) : behind_(behind), gate_(std::make_shared<Gate>()) {}

ClosableScheduler::~ClosableScheduler() { close(); }

void ClosableScheduler::close() {
  gate_->open = false;  // before the lock, or further tasks could get it first
  std::lock_guard lock(gate_->mutex);
}

Function<void()> ClosableScheduler::gated(std::shared_ptr<Gate> gate, Function<void()> task) {
  return [gate = std::move(gate), task = std::move(task)]() mutable {
    std::lock_guard lock(gate->mutex);
    if (!gate->open) return;
    const base::HandlerScope scope;
    task();
  };
}

void ClosableScheduler::post(Function<void()> task) { behind_.post(gated(gate_, std::move(task))); }

std::unique_ptr<Scheduler::Timer> ClosableScheduler::call_later(Duration delay, Function<void()> task) {
  return behind_.call_later(delay, gated(gate_, std::move(task)));
}

}  // namespace dht::base
