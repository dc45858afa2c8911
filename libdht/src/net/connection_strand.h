// ConnectionStrand: runs the handlers of one connection, one at a time. That takes a strand of Asio only on a program's
// own io_context, which several threads may run.
//
// Thread rule: call `read_some` and `after_poll` in one of these handlers, and the other methods from any thread.
#pragma once

#include <cstddef>
#include <system_error>
#include <utility>

#include <asio/any_io_executor.hpp>
#include <asio/bind_executor.hpp>
#include <asio/defer.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>
#include <asio/strand.hpp>

#include <dht/function.h>

#include "net/own_loop.h"

namespace dht::net {

class ConnectionStrand {
 public:
  explicit ConnectionStrand(const asio::any_io_executor& loop)
      : turns_(LoopTurns::of(asio::query(loop, asio::execution::context))),
        strand_(loop),
        executor_(turns_ != nullptr ? loop : asio::any_io_executor(strand_)) {}

  /// For timers and other rare handlers.
  const asio::any_io_executor& executor() const noexcept { return executor_; }

  /// Runs `task` after the handlers that are ready now.
  template <typename Task>
  void at_end_of_turn(Task task) {
    if (turns_ != nullptr) return turns_->at_end_of_turn(std::move(task));
    asio::defer(strand_, std::move(task));
  }

  /// Runs `task` after the handlers that the next poll finds. A task that is posted only once would run before them.
  void after_poll(Function<void()> task) {
    if (turns_ != nullptr) turns_->poll_next();
    asio::post(strand_.get_inner_executor(),
               [executor = executor_, task = std::move(task)]() mutable { asio::post(executor, std::move(task)); });
  }

  /// Like `async_read_some`, but may report `would_block`. For `is_drained`, see LoopTurns::when_readable.
  template <typename Handler>
  void read_some(asio::ip::tcp::socket& socket, asio::mutable_buffer buffer, bool is_drained, Handler handler) {
    if (turns_ == nullptr) return socket.async_read_some(buffer, asio::bind_executor(strand_, std::move(handler)));
    turns_->when_readable(socket, is_drained, [&socket, buffer, handler = std::move(handler)] {
      std::error_code error;
      const std::size_t count = socket.read_some(buffer, error);
      handler(error, count);
    });
  }

 private:
  LoopTurns* const turns_;
  const asio::strand<asio::any_io_executor> strand_;
  const asio::any_io_executor executor_;
};

}  // namespace dht::net
