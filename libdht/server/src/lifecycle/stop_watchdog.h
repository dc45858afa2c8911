// StopWatchdog: applies the StopLimit on a thread of its own, because any other thread of the server may hang. The
// thread sleeps until a stop begins.
//
// Thread rule: `set_request` and `on_answer` from any thread; `start` and `finish` from one thread at a time.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>

#include <dht/error.h>

namespace dhtd {

class StopWatchdog {
 public:
  enum class Request : std::uint8_t { none, stop, abort };

  /// Both functions run on the watchdog's thread.
  struct Parts {
    std::function<void()> ping;                       ///< must not block; leads to `on_answer` unless the stop hangs
    std::function<void(const dht::Status&)> on_hang;  ///< called at most once, with the result for the server
  };

  StopWatchdog(Parts parts, std::optional<std::chrono::milliseconds> timeout);

  /// Throws std::system_error if the system refuses a thread. Otherwise `finish` must follow.
  void start();
  /// Ends the thread. Returns true if it has called `on_hang`.
  bool finish();

  void set_request(Request request);
  void on_answer() noexcept { has_answered_ = true; }

 private:
  /// Returns the request that hangs, or `none` after `finish`.
  Request watch();

  const Parts parts_;
  const std::optional<std::chrono::milliseconds> timeout_;
  std::atomic<bool> has_answered_ = false;
  bool has_found_hang_ = false;  ///< written by `thread_`
  std::thread thread_;

  std::mutex mutex_;  // guards the next two members
  Request request_ = Request::none;
  bool is_finishing_ = false;
  std::condition_variable changed_;
};

}  // namespace dhtd
