// OwnLoop: an io_context that libdht has made, and that only one thread runs.
// LoopTurns: the shortcuts that such a loop allows.
//
// A turn is one poll of the sockets, and the handlers that are ready after it. With these shortcuts a message costs
// three system calls: a poll, a read and a write.
// - Tasks can run at the end of a turn. A posted task would run only after another poll.
// - A loop that has just woken up skips one poll if handlers are ready. A busy loop polls in each turn.
// - A socket can wait for input without a read that would block.
//
// Thread rule: one thread at a time runs the loop. Other threads may post to it.
#pragma once

#include <asio/execution_context.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

#include <dht/function.h>

namespace dht::net {

class OwnLoop : public asio::io_context {
 public:
  OwnLoop();
};

class LoopTurns {
 public:
  /// Null unless `loop` is an OwnLoop on epoll, and the version of Asio is one whose internals are known.
  static LoopTurns* of(asio::execution_context& loop);

  /// Runs `task` before the loop polls again, or one turn later if such a task calls this. The task alone does not keep
  /// `run` from returning. On another thread, this posts the task.
  virtual void at_end_of_turn(Function<void()> task) = 0;
  /// Makes the loop poll after this turn, even if it has just woken up. Call this on the loop's thread.
  virtual void poll_next() noexcept = 0;
  /// Calls `handler` once, when a read may return bytes, the end of the input or an error. Pass `is_drained` only if
  /// the calling handler has just read fewer bytes than it asked for. Call this on the loop's thread.
  virtual void when_readable(asio::ip::tcp::socket& socket, bool is_drained, Function<void()> handler) = 0;

 protected:
  ~LoopTurns() = default;
};

}  // namespace dht::net
