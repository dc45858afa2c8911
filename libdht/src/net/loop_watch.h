// LoopWatch: notices the end of an io_context that a program has destroyed too early.
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include <asio/io_context.hpp>

#include <dht/function.h>

#include "base/fork_guard.h"

namespace dht::net {

class LoopWatch {
 public:
  /// `on_shutdown` is called when the loop begins to end, while its sockets and timers can still be destroyed.
  explicit LoopWatch(asio::io_context& loop, Function<void()> on_shutdown = {})
      : state_(std::make_shared<State>(std::move(on_shutdown))) {
    asio::use_service<Service>(loop).add(state_);
  }

  /// False also while the loop destroys its handlers, because these may own the watched object.
  bool has_ended() const noexcept { return state_->has_ended; }

 private:
  struct State {
    explicit State(Function<void()> handler) : on_shutdown(std::move(handler)) {}
    Function<void()> on_shutdown;
    base::ForkGuard fork;
    std::atomic<bool> has_ended = false;
  };

  class Service final : public asio::execution_context::service {
   public:
    static inline asio::execution_context::id id;

    explicit Service(asio::io_context& loop) : service(loop) {}
    ~Service() override {
      for (const std::weak_ptr<State>& weak : states_) {
        if (const auto state = weak.lock()) state->has_ended = true;
      }
    }

    void add(const std::shared_ptr<State>& state) {
      const std::lock_guard lock(mutex_);
      std::erase_if(states_, [](const auto& one) { return one.expired(); });
      states_.push_back(state);
    }

   private:
    void shutdown() override {
      for (const std::weak_ptr<State>& weak : states_) {
        const auto state = weak.lock();
        if (state && state->on_shutdown && !state->fork.is_inherited()) state->on_shutdown();
      }
    }

    std::mutex mutex_;
    std::vector<std::weak_ptr<State>> states_;
  };

  std::shared_ptr<State> state_;
};

}  // namespace dht::net
