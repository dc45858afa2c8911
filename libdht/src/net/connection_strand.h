// ConnectionStrand: runs the handlers of one connection, one at a time. That takes a strand of Asio only on a loop
// without a Poller, such as a program's own io_context, which several threads may run.
//
// Thread rule: any thread.
#pragma once

#include <utility>

#include <asio/any_io_executor.hpp>
#include <asio/bind_executor.hpp>
#include <asio/defer.hpp>
#include <asio/post.hpp>
#include <asio/strand.hpp>

#include <dht/function.h>

#include "net/poller.h"

namespace dht::net {

class ConnectionStrand {
 public:
  explicit ConnectionStrand(const asio::any_io_executor& loop)
      : poller_(Poller::of(asio::query(loop, asio::execution::context))),
        strand_(loop),
        executor_(poller_ != nullptr ? loop : asio::any_io_executor(strand_)) {}

  /// Null if the loop has none.
  Poller* poller() const noexcept { return poller_; }
  /// For timers and other rare handlers.
  const asio::any_io_executor& executor() const noexcept { return executor_; }

  /// Runs `task` after the socket events that are ready now.
  template <typename Task>
  void at_end_of_turn(Task task) {
    if (poller_ != nullptr) return poller_->at_end_of_turn(std::move(task));
    asio::defer(strand_, std::move(task));
  }

  /// Runs `task` after the handlers that the next poll finds. A task that is posted only once would run before them.
  void after_poll(Function<void()> task) {
    asio::post(strand_.get_inner_executor(),
               [executor = executor_, task = std::move(task)]() mutable { asio::post(executor, std::move(task)); });
  }

  /// For the frequent operations of a socket of Asio. It is cheaper than binding `executor()`.
  template <typename Handler>
  auto bind(Handler handler) const {
    return asio::bind_executor(strand_, std::move(handler));
  }

 private:
  Poller* const poller_;
  const asio::strand<asio::any_io_executor> strand_;
  const asio::any_io_executor executor_;
};

}  // namespace dht::net
