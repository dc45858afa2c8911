// Worker: a process that runs seeds one after the other. A failed assertion ends only this process, and the Worker
// knows at which seed.
//
// Thread rule: one object, one thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "outcome.h"

namespace sim {

/// Seeds `first` to `end - 1`.
struct Range {
  std::uint64_t first = 0;
  std::uint64_t end = 0;

  bool empty() const noexcept { return first == end; }
};

using Simulate = std::function<Report(std::uint64_t seed)>;

class Worker {
 public:
  /// Starts the process. Throws std::system_error if that fails.
  Worker(Range range, const Simulate& simulate);
  /// Ends the process.
  ~Worker();
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  /// Readable when the process has sent something or has ended.
  int fd() const noexcept { return fd_; }
  /// Reads what the process has sent. Returns the outcomes of the seeds that have ended, including one that crashed the
  /// process.
  std::vector<Outcome> read();
  /// The processor time that the present seed has taken. A busy machine does not make it longer.
  std::chrono::nanoseconds age() const { return processor_time() - at_last_news_; }
  /// Kills the process, which hangs, and returns the outcome of its present seed.
  Outcome give_up();

  bool is_done() const noexcept { return done_; }
  /// The seeds that are left when the process has ended.
  Range rest() const noexcept { return rest_; }

 private:
  void take_line(const std::string& line, std::vector<Outcome>& outcomes);
  Outcome crashed(const std::string& how);
  /// Waits for the end of the process. Returns how it ended; empty if it ended with exit code 0.
  std::string reap();
  /// Of the process since its start.
  std::chrono::nanoseconds processor_time() const;

  Range rest_;
  pid_t pid_ = 0;
  int fd_ = -1;
  std::string text_;                          ///< the beginning of a line that is not complete yet
  std::string last_words_;                    ///< the last line that is no outcome
  std::chrono::nanoseconds at_last_news_{0};  ///< `processor_time()` when the last seed ended
  bool done_ = false;
};

}  // namespace sim
