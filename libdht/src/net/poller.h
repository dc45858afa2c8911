// Poller: watches the sockets of an OwnLoop with an epoll descriptor of its own. Asio waits only for that descriptor.
//
// A socket of Asio needs a system call to begin each wait, and a posted task runs only after another poll. The poller
// registers a socket once, and runs tasks at the end of a turn. A turn is one poll, and the handlers of its events. So
// a message costs a read and a write, and all messages of a turn share three further system calls.
//
// Implementations: one for Linux, in own_loop.cc. Use it through WatchedSocket. No handler or task may throw.
//
// Thread rule: the loop's thread, or any one thread while the loop does not run. `of` and `at_end_of_turn`: any thread.
#pragma once

#include <list>
#include <system_error>

#include <asio/execution_context.hpp>

#include <dht/function.h>

namespace dht::net {

class Poller {
 public:
  struct Watch {
    int handle = -1;  ///< -1 after `remove`
    bool has_peer_closed = false;
    Function<void()> on_readable;
    Function<void()> on_writable;
  };
  using Position = std::list<Watch>::iterator;

  /// Null unless `loop` is an OwnLoop on Linux.
  static Poller* of(asio::execution_context& loop);

  /// Runs `task` after the other handlers of the present turn. Posts it if no turn runs, or the turn is ending.
  /// The tasks of another thread keep their order, but not with those of `asio::post`: see base::WakeBatch.
  virtual void at_end_of_turn(Function<void()> task) = 0;
  /// The same, but after the tasks of `at_end_of_turn` so far, so that a long task delays no reply to a peer.
  virtual void last_in_turn(Function<void()> task) = 0;

  /// The result is valid unless `error` is set. A watch keeps the loop's `run` from returning.
  virtual Position add(int handle, Function<void()> on_readable, std::error_code& error) = 0;
  virtual void wait_writable(Position watch, Function<void()> on_writable) = 0;
  /// Call this before closing the socket. The handlers are not called again, and are destroyed later.
  virtual void remove(Position watch) = 0;

 protected:
  ~Poller() = default;
};

}  // namespace dht::net
