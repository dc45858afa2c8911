// WatchedSocket: a TCP socket that calls its handler each time there may be input. The handler is registered only once.
//
// The kernel reports only new input (edge-triggered), and does not report unread input again. So read until a read
// would block, or until a read does not fill its buffer and `has_peer_closed` is false. TCP's urgent data also
// ends a read early, so the bytes behind it then wait for further input.
//
// Thread rule: used from the thread of its loop. Close or destroy the socket before the loop is destroyed, unless only
// handlers of that loop own the socket.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <system_error>

#include <asio/any_io_executor.hpp>
#include <asio/ip/tcp.hpp>

#include <dht/function.h>

#include "net/poller.h"

namespace dht::net {

class WatchedSocket {
 public:
  using Handler = Function<void()>;

  /// Takes over `handle`, a connected socket that Asio does not watch.
  WatchedSocket(Poller& poller, int handle) noexcept : poller_(poller), handle_(handle) {}
  ~WatchedSocket() { close(); }
  WatchedSocket(const WatchedSocket&) = delete;
  WatchedSocket& operator=(const WatchedSocket&) = delete;

  /// Makes the loop call `on_readable` each time there may be input. The handler is destroyed some time after the
  /// socket is closed. Returns an error if the system cannot watch one more socket.
  std::error_code watch(Handler on_readable);
  /// Calls the handler once, when a write may succeed again. Call this only after `watch`, and not again before the
  /// handler was called.
  void wait_writable(Handler on_writable);

  /// Returns the number of bytes read. `error` is would_block if there is no input now, eof at the end of the input.
  std::size_t read_some(std::span<char> into, std::error_code& error) noexcept;
  /// True if there is unread input. Does not read the input.
  bool has_input() const noexcept;
  std::size_t unread_bytes() const noexcept;
  int handle() const noexcept { return handle_; }
  /// True if an event has reported that the peer has closed its side, even if there is unread input.
  bool has_peer_closed() const noexcept { return watch_ && (*watch_)->has_peer_closed; }
  /// Returns the number of bytes written. `error` is would_block if the socket takes no more bytes now.
  std::size_t write_some(std::string_view bytes, std::error_code& error) noexcept;
  std::error_code shutdown_send() noexcept;
  /// Makes `close` reset the connection: the client sees an error and not a normal end.
  void reset_on_close() noexcept;
  /// Closes the socket. No handler is called after this.
  void close() noexcept;
  /// Stops watching, and gives the socket to the caller in blocking mode.
  asio::ip::tcp::socket release(const asio::any_io_executor& loop);

 private:
  void stop_watching();

  Poller& poller_;
  int handle_;
  std::optional<Poller::Position> watch_;
  bool resets_on_close_ = false;
};

}  // namespace dht::net
