// ClosableClock: the node's scheduler, as the clients' requests see it. A watch keeps its clock, and may take its last
// page after the node has been destroyed. So `now` does not ask the node once the server has stopped serving.
//
// Thread rule: as in dht::Scheduler.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

#include <dht/scheduler.h>

#include "admin/service_state.h"
#include "table/time_budget.h"

namespace dhtd {

class ClosableClock final : public dht::Scheduler {
 public:
  /// All methods but `now` need `inner`. `state` must outlive this object.
  ClosableClock(dht::Scheduler& inner, const SharedServiceState& state) noexcept : inner_(inner), state_(state) {}

  dht::Instant now() const override {
    if (state_.load(std::memory_order_acquire) != ServiceState::left) return inner_.now();
    return is_virtual_ ? began_ : dht::base::now_on(nullptr);
  }
  std::uint64_t wall_ms() const override { return inner_.wall_ms(); }
  void post(dht::Function<void()> task) override { inner_.post(std::move(task)); }
  std::unique_ptr<Timer> call_later(dht::Duration delay, dht::Function<void()> task) override {
    return inner_.call_later(delay, std::move(task));
  }
  bool runs_on_this_thread() const noexcept override { return inner_.runs_on_this_thread(); }
  bool is_virtual() const noexcept override { return is_virtual_; }
  std::uint64_t random() override { return inner_.random(); }

 private:
  dht::Scheduler& inner_;
  const SharedServiceState& state_;
  const dht::Instant began_ = inner_.now();
  const bool is_virtual_ = inner_.is_virtual();
};

}  // namespace dhtd
