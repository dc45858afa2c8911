// Flow: the operations of one client, such as a connection. A server marks its thread with the flow that it is serving.
// The node then knows whose operations it gets, although they pass through tables that know nothing of this.
//
// Thread rule: `tenant`, `turn_bytes`, `is_write_ordered` and `sampler` belong to the thread that serves the client.
// The other fields may be used from any thread. So a job on another thread has a flow of its own, with its client's
// tenant.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include <dht/transaction.h>

#include "base/accounting/delays.h"
#include "base/fair_queue.h"

namespace dht::base {

struct Flow;

/// Gets some of the keys that the flows of one thread use.
class KeySampler {
 public:
  /// Must raise `keys_until_sample`.
  virtual void sample(Flow& flow, std::string_view key, bool writes) = 0;

  std::int64_t keys_until_sample = 0;

 protected:
  ~KeySampler() = default;
};

/// Tells whether the event loop of a server has stood still. A timer of the loop sets `last`, by the node's clock.
struct LoopPulse {
  /// A stall is overrated by this time at most.
  static constexpr Duration kInterval = std::chrono::milliseconds(125);
  static constexpr Duration kShortestStall = 3 * kInterval;
  /// A stall of this length ends the connections of clients. TCP doubles its time between retransmissions, so after a
  /// shorter pause a lost request arrives within about 5 s, for which clients must wait anyway.
  static constexpr Duration kLongStall = std::chrono::seconds(2);

  /// The time since the loop last ran its timers, if they are overdue. Otherwise zero.
  Duration stall_at(Instant now) const noexcept {
    const Duration gap = now - last.load();
    return gap > kShortestStall ? gap : Duration{0};
  }

  std::atomic<Instant> last{};
};

struct Flow : std::enable_shared_from_this<Flow> {
  /// A client may touch this many bytes of entries in one turn. That takes about a millisecond.
  static constexpr std::int64_t kTurnBytes = std::int64_t{2} << 20U;
  static constexpr std::int64_t kUnknown = -1;

  /// The flow that this thread is serving, or null.
  static Flow* current() noexcept { return of_this_thread; }
  static void set_current(Flow* flow) noexcept { of_this_thread = flow; }

  bool is_turn_over() const noexcept { return turn_bytes >= kTurnBytes; }
  /// Notes what an operation has touched. The estimate follows a rise at once, and a fall slowly.
  void note_cost(std::int64_t bytes) noexcept {
    const std::int64_t before = estimate_bytes.load(std::memory_order_relaxed);
    estimate_bytes.store(std::max(bytes, before - before / 4), std::memory_order_relaxed);
  }
  void add_job_time(Duration time) noexcept { job_ticks.fetch_add(time.count(), std::memory_order_relaxed); }
  void note_key(std::string_view key, bool writes) {
    if (sampler != nullptr && --sampler->keys_until_sample < 0) sampler->sample(*this, key, writes);
  }
  void note_keys(std::span<const TransactionStep> steps) {
    for (const TransactionStep& step : steps)
      note_key(step.key, step.may_write());
  }

  /// For how long the client's present requests may have waited unseen, because the process or its loop stood still.
  Duration stall_at(Instant now) const noexcept {
    // The pulse comes first: the loop sets `input_stall` before it renews the pulse.
    const Duration ongoing = pulse ? pulse->stall_at(now) : Duration{0};
    if (ongoing != Duration{0}) [[unlikely]]
      return std::max(ongoing, input_stall.load());
    return input_stall.load();
  }
  /// True if the client has given up during a stall, and may have repeated its writes on another node since.
  bool is_abandoned(Instant now, Duration lease) const {
    return stall_at(now) > lease && (has_hung_up || (polls_hang_up && polls_hang_up()));
  }

  Tenant tenant = nullptr;
  std::int64_t turn_bytes = 0;
  /// The caller clears this before a write in one partition. The node sets it if no later write can become visible or
  /// survive a crash without this write: it has succeeded inside the call, or only waits for the sync of a common log.
  bool is_write_ordered = false;
  std::atomic<std::int64_t> estimate_bytes = kUnknown;  ///< of the next read or transaction
  std::atomic<std::uint32_t> in_flight = 0;
  std::atomic<std::uint32_t> waiting = 0;
  KeySampler* sampler = nullptr;
  RecentDelays delays;
  std::string address;                       ///< of the client's host; set before the first operation
  std::atomic<Duration::rep> job_ticks = 0;  ///< how long other threads have worked for the client
  std::shared_ptr<const LoopPulse> pulse;    ///< set before the first operation
  std::atomic<Duration> input_stall{};       ///< the stall that the present input has waited for
  std::atomic<bool> has_hung_up = false;     ///< the client has closed its side
  /// Asks the socket, because a stalled loop has not seen its events yet. Set before the first operation.
  std::function<bool()> polls_hang_up;

 private:
  static inline constinit thread_local Flow* of_this_thread = nullptr;
};

/// Marks the thread for work outside of the client's turn, as in a completion handler.
class FlowScope {
 public:
  explicit FlowScope(Flow& flow) noexcept { Flow::set_current(&flow); }
  /// For work that belongs to no client.
  explicit FlowScope(std::nullptr_t) noexcept { Flow::set_current(nullptr); }
  ~FlowScope() { Flow::set_current(outer_); }
  FlowScope(const FlowScope&) = delete;
  FlowScope& operator=(const FlowScope&) = delete;

 private:
  Flow* const outer_ = Flow::current();
};

}  // namespace dht::base
