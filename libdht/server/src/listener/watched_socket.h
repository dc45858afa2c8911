// WatchedSocket: a TCP socket that calls its handler each time there may be input. The handler is registered only once.
//
// This saves one of three system calls for each request. A socket of Asio reads first, and waits only if there is no
// input. If requests and answers alternate, the first read always fails. Waiting first would cost a system call, too. A
// WatchedSocket puts its waiting operation back into Asio's reactor before it reads, which costs no system call. For
// this it uses functions in `asio::detail`, as Asio's own sockets do. These functions are the same from Asio 1.18 to
// 1.30.
//
// The kernel reports only new input (edge-triggered), and does not report unread input again. So read until a read
// would block.
//
// Thread rule: used from the thread of its loop. Only one thread may run the loop. Close or destroy the socket before
// the loop is destroyed.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <system_error>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

// The next header does not compile alone: it needs the headers above.
#include <asio/detail/reactor.hpp>

#include <dht/function.h>

#include "listener/socket_handle.h"

namespace dhtd::listener {

class WatchedSocket {
 public:
  using Handler = dht::Function<void()>;

  WatchedSocket(asio::io_context& loop, SocketHandle socket);
  ~WatchedSocket();
  WatchedSocket(const WatchedSocket&) = delete;
  WatchedSocket& operator=(const WatchedSocket&) = delete;

  /// Makes the loop call `on_readable` each time there may be input. The handler is destroyed some time after the
  /// socket is closed. Returns an error if the system cannot watch one more socket.
  std::error_code watch(Handler on_readable);
  /// Calls the handler once, when a write may succeed again. Call this only after `write_some` has reported
  /// would_block, and not again before the handler was called.
  void wait_writable(Handler on_writable);

  /// Returns the number of bytes read. `error` is would_block if there is no input now, eof at the end of the input.
  std::size_t read_some(std::span<char> into, std::error_code& error) noexcept;
  /// True if there is unread input. Does not read the input.
  bool has_input() const noexcept;
  /// True if the client has closed its side, even if there is unread input.
  bool has_client_closed() const noexcept;
  /// Returns the number of bytes written. `error` is would_block if the socket takes no more bytes now.
  std::size_t write_some(std::string_view bytes, std::error_code& error) noexcept;
  std::error_code shutdown_send() noexcept;
  /// Makes `close` reset the connection: the client sees an error and not a normal end.
  void reset_on_close() noexcept;
  /// Closes the socket. No handler is called after this.
  void close() noexcept;
  /// Stops watching, and gives the socket to the caller in blocking mode.
  asio::ip::tcp::socket release();

 private:
  class Operation;
  using Reactor = asio::detail::reactor;

  void forget_operations() noexcept;

  asio::io_context& loop_;
  Reactor& reactor_;
  Reactor::per_descriptor_data registration_{};
  int handle_ = -1;
  bool resets_on_close_ = false;
  // The reactor owns both operations. Each operation deletes itself when the reactor calls it for the last time.
  Operation* watching_ = nullptr;
  Operation* awaiting_writable_ = nullptr;
};

}  // namespace dhtd::listener
