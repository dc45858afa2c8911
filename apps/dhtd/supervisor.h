// Supervisor: runs the server of this process from its start to its end, and makes sure that a signal ends the process.
//
// The main thread only takes signals and keeps time, because opening and closing the server can hang on a disk. Another
// thread does both. While the server runs, it limits a stop itself, and reports the end through `on_end`.
//
// Thread rule: the main thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>

#include <dht/server.h>

#include "log.h"
#include "signals.h"

namespace dhtd {

inline constexpr int kCannotStart = 1;
inline constexpr int kNotHandedOver = 3;
inline constexpr int kStorageFailed = 4;

class Supervisor {
 public:
  /// Throws like the constructor of dht::Server. `log` must outlive this object.
  Supervisor(dht::ServerOptions options, dht::ServerParts parts, const Log& log);

  /// Serves until a signal or a failure ends the server. Throws if the server cannot start. Returns only after a clean
  /// end. Otherwise it ends the process without destructors, because closing the storage could take long.
  void run();

 private:
  enum class Phase : std::uint8_t { starting, serving, closing };

  dht::ServerOptions with_callbacks(dht::ServerOptions options);
  /// These two run on other threads.
  void start_and_wait();
  void on_end(const dht::Status& end);

  void on_started();
  void on_closing();
  void stop();
  void abort(const std::string& reason);
  /// Calls `cut_short` unless the present phase ends in time.
  void limit_phase();
  /// Ends the process while the server starts or closes.
  [[noreturn]] void cut_short(const std::string& reason) const;
  [[noreturn]] void exit(int code) const;

  const Log& log_;
  const std::chrono::seconds phase_limit_;
  Phase phase_ = Phase::starting;
  bool must_stop_ = false;
  bool has_aborted_ = false;
  asio::io_context loop_;
  asio::steady_timer limit_{loop_};
  Signals signals_;
  dht::Server server_;
};

}  // namespace dhtd
