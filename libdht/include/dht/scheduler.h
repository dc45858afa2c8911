// Scheduler: time, deferred execution and randomness, injected so that the same code runs on real and on virtual time.
//
// Implementations: `AsioScheduler` (dht/asio.h, a strand on an io_context) and `testing::ManualScheduler` (virtual
// time, moved by the test).
//
// Thread rule: every method may be called from any thread. Functions passed to one scheduler run one at a time, never
// inside the call that passed them.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>

#include <dht/function.h>

namespace dht {

using Duration = std::chrono::nanoseconds;

/// A moment on a monotonic clock whose zero has no meaning. The clock does not stop while the machine is suspended
/// (CLOCK_BOOTTIME on Linux), because the leases of other nodes do not stop either.
struct Instant {
  std::chrono::nanoseconds since_start{0};

  auto operator<=>(const Instant&) const = default;
  friend Instant operator+(Instant at, Duration by) { return {at.since_start + by}; }
  friend Instant operator-(Instant at, Duration by) { return {at.since_start - by}; }
  friend Duration operator-(Instant later, Instant earlier) { return later.since_start - earlier.since_start; }
};

class Scheduler {
 public:
  /// Owns a function that will run later. The destructor cancels the function, unless it is running already. If a
  /// function of the same scheduler destroys the Timer, the cancelled function never runs afterwards.
  class Timer {
   public:
    virtual ~Timer() = default;
  };

  virtual ~Scheduler() = default;

  virtual Instant now() const = 0;
  /// Returns the milliseconds since 1970 by the wall clock. The wall clock may jump.
  virtual std::uint64_t wall_ms() const = 0;
  /// Runs `task` soon. The scheduler's destructor drops waiting tasks without running them.
  virtual void post(Function<void()> task) = 0;
  /// Runs `task` once, after `delay`. If the returned Timer is destroyed before, the task is cancelled.
  [[nodiscard]] virtual std::unique_ptr<Timer> call_later(Duration delay, Function<void()> task) = 0;
  /// True on a thread that runs this scheduler's functions. Such a thread must not block: it might wait for a function
  /// that only this thread can run.
  virtual bool runs_on_this_thread() const noexcept { return false; }
  /// True if a test moves the time, and no thread or socket is involved. Tables on such a scheduler survive a `fork`.
  virtual bool is_virtual() const noexcept { return false; }
  /// Returns 64 random bits. A real scheduler takes them from the system, a simulated one from its seed.
  virtual std::uint64_t random() = 0;
};

}  // namespace dht
