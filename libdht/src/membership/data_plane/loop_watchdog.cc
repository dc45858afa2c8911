#include "membership/data_plane/loop_watchdog.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "lease/rules.h"

namespace dht::cluster {

LoopWatchdog::LoopWatchdog(const std::vector<Scheduler*>& loops, DurationHistogram* delays, LogSink log)
    : delays_(delays), log_(std::move(log)) {
  for (Scheduler* const scheduler : loops)
    loops_.push_back({.scheduler = scheduler});
}

void LoopWatchdog::on_tick(Instant now, Duration lease) {
  const Duration elapsed = std::min(now - std::exchange(last_tick_, now), lease / 4);
  is_behind_ = is_stalled_ = false;
  for (std::size_t number = 0; number < loops_.size(); ++number) {
    Loop& loop = loops_[number];
    if (loop.answered_at && loop.answered_at->load() == kUnanswered) {
      loop.wait += elapsed;
    } else {
      loop.wait = Duration{0};
      // An idle process wakes for its heartbeats anyway, and should not wake more often.
      if (!loop.answered_at || now - loop.pinged_at > lease::ask_interval(lease) * 3 / 4) ping(loop, now);
    }
    const bool is_stalled = loop.wait >= kLeasesUntilStall * lease;
    if (std::exchange(loop.is_stalled, is_stalled) != is_stalled) log_change(number);
    is_behind_ = is_behind_ || loop.wait >= lease / 16;
    is_stalled_ = is_stalled_ || is_stalled;
  }
}

void LoopWatchdog::ping(Loop& loop, Instant now) {
  if (!loop.answered_at) {
    loop.answered_at = std::make_shared<std::atomic<Instant>>();
  } else if (delays_ != nullptr) {
    delays_->add(loop.answered_at->load() - loop.pinged_at);
  }
  loop.answered_at->store(kUnanswered);
  loop.pinged_at = now;
  loop.scheduler->post([answer = loop.answered_at, scheduler = loop.scheduler] { answer->store(scheduler->now()); });
}

void LoopWatchdog::log_change(std::size_t number) const {
  if (!log_) return;
  const Loop& loop = loops_[number];
  if (!loop.is_stalled) return log_(LogLevel::info, fmt::format("event loop {} runs again", number));
  log_(LogLevel::error,
       fmt::format("event loop {} has stood still for {} ms. Until it runs again, other members, if there are any, "
                   "take over this node's partitions. Look for a handler that blocks",
                   number, loop.wait / std::chrono::milliseconds(1)));
}

}  // namespace dht::cluster
