// LogBudget: limits the log lines that other machines can cause, so that a flood of connections cannot fill the log.
//
// Thread rule: may be used from any thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>

#include <dht/log.h>

namespace dht::base {

class LogBudget {
 public:
  static constexpr unsigned kLinesPerPeriod = 20;
  static constexpr std::chrono::seconds kPeriod{10};

  LogBudget() = default;
  explicit LogBudget(unsigned lines_per_period) noexcept : most_lines_(lines_per_period) {}

  /// Drops the line if this period's lines are used up. The next line then tells how many were dropped.
  void write(const LogSink& log, std::chrono::nanoseconds now, LogLevel level, std::string line) {
    std::unique_lock lock(mutex_);
    if (now >= period_end_) {
      period_end_ = now + kPeriod;
      if (lines_ > most_lines_)
        line += " (" + std::to_string(lines_ - most_lines_) + " similar lines before this one were left out)";
      lines_ = 0;
    }
    if (++lines_ > most_lines_) return;
    lock.unlock();
    if (log) log(level, line);
  }

 private:
  const unsigned most_lines_ = kLinesPerPeriod;
  std::mutex mutex_;
  std::chrono::nanoseconds period_end_ = std::chrono::nanoseconds::min();
  std::uint64_t lines_ = 0;  ///< in this period, with the dropped ones
};

}  // namespace dht::base
