// DataPlane: the part of a node that serves requests, as the membership sees it. If the membership has a strand of its
// own, each call travels to the node's strand, and arrives there in order. Otherwise it is a plain call.
//
// Thread rule: the membership's strand, except where a method says otherwise.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>

#include <dht/function.h>
#include <dht/membership.h>
#include <dht/scheduler.h>

#include "base/mutex.h"
#include "base/task.h"

namespace dht::cluster {

class DataPlane {
 public:
  using Call = Function<void(MembershipCallbacks&)>;

  /// `data` is null if the node runs on `control`, too. Neither strand runs a task after `stop`.
  DataPlane(Scheduler& control, Scheduler* data) noexcept : control_(control), data_(data) {}

  void attach(MembershipCallbacks& node) noexcept { node_ = &node; }
  bool is_separate() const noexcept { return data_ != nullptr; }

  /// Makes a call that `when_applied` waits for.
  void apply(Call call);
  /// Makes a call that nothing waits for.
  void notify(Call call);
  bool has_applied_all() const noexcept { return applied_ == sent_; }
  /// Calls `then` when the node has returned from all calls of `apply` so far, perhaps before this function returns.
  void when_applied(Function<void()> then);
  base::Task<> applied();

  /// Calls a copy of `start(node, done)`, and ends when the node calls `done`. The parameter refuses a temporary,
  /// because a lambda must not be written inside a `co_await`.
  template <typename T = void>
  base::Task<T> run(auto& start) {
    base::Task<T> task;
    notify([start, done = on_control(task.handler())](MembershipCallbacks& node) mutable {
      start(node, std::move(done));
    });
    return task;
  }

  /// Passes the result of `question(node)` to `then`, perhaps before this function returns.
  template <typename Question, typename Then>
  void ask(Question question, Then then) {
    notify([question, done = on_control(std::move(then))](MembershipCallbacks& node) mutable { done(question(node)); });
  }

  /// Returns a handler that the node calls once. It passes its arguments to `handler` on the membership's strand.
  template <typename Handler>
  auto on_control(Handler handler) {
    return [this, handler = std::move(handler)](auto... results) mutable {
      auto pass = [this, handler = std::move(handler), ... results = std::move(results)]() mutable {
        if (!is_silent_) handler(std::move(results)...);
      };
      is_separate() ? control_.post(std::move(pass)) : pass();
    };
  }

  /// Returns a handler that passes its arguments to a user's `handler` on the node's strand, or in `stop`. So the user
  /// sees the map that the result speaks of, and cannot delay a heartbeat. Both may be called from any thread.
  template <typename... Results>
  Function<void(Results...)> for_user(Function<void(Results...)> handler) {
    if (!is_separate()) return handler;
    return [this, handler = std::move(handler)](Results... results) mutable {
      deliver([handler = std::move(handler), ... results = std::move(results)]() mutable {
        handler(std::move(results)...);
      });
    };
  }

  /// Drops all that waits for the node, now and later.
  void fall_silent();
  /// Calls the users' handlers that still wait. Later ones are called at once.
  void stop();

 private:
  struct Waiter {
    std::uint64_t calls = 0;
    Function<void()> then{};
  };

  void on_applied();
  void deliver(Function<void()> result);
  /// Returns false if no result waits.
  bool deliver_next();

  Scheduler& control_;
  Scheduler* const data_;
  MembershipCallbacks* node_ = nullptr;
  std::uint64_t sent_ = 0;
  std::uint64_t applied_ = 0;
  std::deque<Waiter> waiters_;
  bool is_silent_ = false;

  base::Mutex mutex_;
  std::deque<Function<void()>> results_ DHT_GUARDED_BY(mutex_);
  bool is_stopped_ DHT_GUARDED_BY(mutex_) = false;
};

}  // namespace dht::cluster
