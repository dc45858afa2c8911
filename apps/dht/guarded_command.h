// GuardedCommand: a command in a process group of its own, which is ended at a deadline. A watchdog process keeps the
// deadline, so it also holds while this process hangs, is stopped or was killed.
//
// Thread rule: construct it while no other thread runs. It blocks signals for good, and later threads inherit this.
// `set_deadline` may be called from any thread.
#pragma once

#include <csignal>
#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

namespace dht_tool {

/// The seconds of a monotonic clock that is the same in all processes. Where possible, it counts a suspension.
double uptime_s() noexcept;

class GuardedCommand {
 public:
  /// Starts the command. At the deadline, a time of `uptime_s`, its group gets SIGTERM, and `grace_s` later SIGKILL.
  GuardedCommand(std::vector<std::string> words, double deadline_s, double grace_s);
  ~GuardedCommand();
  GuardedCommand(const GuardedCommand&) = delete;
  GuardedCommand& operator=(const GuardedCommand&) = delete;

  /// Has no effect once a deadline has passed.
  void set_deadline(double deadline_s) const noexcept;
  /// Forwards signals until the command ends, and then ends the rest of its group. Returns its status from
  /// `waitpid`, or nullopt if the deadline has passed.
  std::optional<int> wait();

 private:
  [[noreturn]] void execute(std::vector<std::string>& words, const sigset_t& mask) const;
  void continue_after(int stop_signal) const;

  sigset_t signals_{};
  int to_watchdog_ = -1;  ///< a socket that carries the id of the group, and then each deadline
  int terminal_ = -1;
  pid_t watchdog_ = 0;
  pid_t command_ = 0;  ///< also the id of its group
};

}  // namespace dht_tool
