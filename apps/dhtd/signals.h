// Signals: turns the signals of the process into requests to stop.
//
// Thread rule: the thread of the loop.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>

#include <dht/log.h>

namespace dhtd {

/// Ignores signals that would end or stop the process. SIGPIPE, SIGXFSZ and SIGTTOU come from a write: to a broken
/// connection, to a file at its size limit, or from the background to a terminal. The other signals usually mean "read
/// your files again", and `Signals` logs them.
void ignore_signals();

/// Keeps the signals that `Signals` takes away from this thread, and from the threads that it starts. A signal that the
/// system gives to a thread would wait as long as that thread waits for a disk.
void block_signals_in_this_thread();

class Signals {
 public:
  struct Handlers {
    std::function<void()> stop;                            ///< for the first SIGTERM, SIGINT or SIGQUIT
    std::function<void(const std::string& reason)> abort;  ///< for each further one
  };

  Signals(asio::io_context& loop, dht::LogSink log, Handlers handlers);

 private:
  void await();
  void on_signal(int signal);

  const dht::LogSink log_;
  const Handlers handlers_;
  asio::signal_set signals_;
  std::optional<std::chrono::steady_clock::time_point> stopping_since_;
};

}  // namespace dhtd
