// Signals: turns the signals of the process into calls of a dht::Server.
//
// Thread rule: the main thread. `stop_waiting` and `has_aborted` may be called from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <optional>

#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>

#include <dht/server.h>

namespace dhtd {

/// Ignores signals that would end or stop the process. SIGPIPE, SIGXFSZ and SIGTTOU come from a write: to a broken
/// connection, to a file at its size limit, or from the background to a terminal. The other signals usually mean "read
/// your files again", and `Signals` logs them.
void ignore_signals();

class Signals {
 public:
  /// Signals wait from now on until `pass_to` is called.
  explicit Signals(dht::LogSink log);

  /// The first SIGTERM, SIGINT or SIGQUIT stops the server, and the second aborts it. Returns after `stop_waiting`.
  void pass_to(dht::Server& server);
  void stop_waiting() { loop_.stop(); }
  bool has_aborted() const noexcept { return has_aborted_; }

 private:
  void await(dht::Server& server);
  void on_signal(int signal, dht::Server& server);

  const dht::LogSink log_;
  asio::io_context loop_;
  asio::signal_set signals_{loop_};
  std::optional<std::chrono::steady_clock::time_point> stopping_since_;
  std::atomic<bool> has_aborted_ = false;
};

}  // namespace dhtd
