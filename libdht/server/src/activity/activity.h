// Activity: who uses this node, and how. It has a Recorder for each worker, and the node's last slow requests.
//
// An EXEC has the result `ok` even if the replies of its commands are errors. In a pipeline, the delays of a slow
// request can include those of its neighbours. A client's CPU time is that of its own node, plus the elapsed time of
// its Lua scripts on any node.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <dht/log.h>
#include <dht/scheduler.h>

#include "activity/records.h"
#include "base/accounting/log_budget.h"
#include "base/mutex.h"

namespace dhtd::activity {

inline double in_milliseconds(dht::Duration duration) {
  return std::chrono::duration<double, std::milli>(duration).count();
}

class Recorder;

struct ActivityOptions {
  std::function<dht::Instant()> now;  ///< the clock of the node's scheduler
  std::function<std::int64_t()> wall_ms;
  dht::LogSink log{};
  std::optional<dht::Duration> logged_from{};  ///< a request that takes longer is logged
  bool logs_keys = false;
};

class Activity {
 public:
  static constexpr std::chrono::milliseconds kDefaultSlow{10};
  static constexpr std::size_t kMostSlowRequests = 512;

  explicit Activity(ActivityOptions options);

  const ActivityOptions& options() const noexcept { return options_; }
  std::shared_ptr<Recorder> add_recorder();
  std::vector<std::shared_ptr<Recorder>> recorders() const;
  std::uint64_t next_connection_id() noexcept { return ++last_connection_id_; }
  /// The requests since the start, by the name of the token.
  std::map<std::string, std::uint64_t> requests_by_token() const;

  // `prefix` is that of the token that asks. It sees its keys, and the clients that can use no other keys.

  /// Sorted by id.
  std::vector<ConnectionFacts> connections(std::string_view prefix) const;
  /// Closes the connection soon. Returns false if there is none with this id.
  bool close(std::uint64_t id) const;
  /// The newest comes first.
  std::vector<SlowRequest> slow_requests(std::string_view prefix) const;
  void forget_slow_requests(std::string_view prefix);

  /// A request that takes longer is kept.
  dht::Duration slow_threshold() const noexcept { return slow_threshold_.load(std::memory_order_relaxed); }
  void set_slow_threshold(dht::Duration threshold) noexcept;
  /// True if a request is kept or logged.
  bool is_slow(dht::Duration duration) const noexcept { return duration > least_slow_.load(std::memory_order_relaxed); }
  /// A request that is answered at once is timed only if its turn has touched so many bytes. Zero for a low threshold.
  const std::atomic<std::int64_t>& timed_turn_bytes() const noexcept { return timed_turn_bytes_; }
  void add(SlowRequest request);

 private:
  void log(const SlowRequest& request);

  const ActivityOptions options_;
  std::atomic<std::uint64_t> last_connection_id_ = 0;
  std::atomic<dht::Duration> slow_threshold_;
  std::atomic<dht::Duration> least_slow_;
  std::atomic<std::int64_t> timed_turn_bytes_;
  dht::base::LogBudget slow_lines_;

  mutable dht::base::Mutex mutex_;
  std::vector<std::shared_ptr<Recorder>> recorders_ DHT_GUARDED_BY(mutex_);
  std::deque<SlowRequest> slow_ DHT_GUARDED_BY(mutex_);
  std::uint64_t next_slow_id_ DHT_GUARDED_BY(mutex_) = 0;
};

}  // namespace dhtd::activity
