// GuardedCommand: runs a command so that the lock is held while any of its descendants runs, and no descendant runs
// when the lock is lost. This is dht's side. The supervisor keeps the deadline, and dht kills the descendants itself
// only if the supervisor dies.
//
// Thread rule: construct it while no other thread runs. It blocks signals for good, and later threads inherit this.
// `set_deadline` may be called from any thread.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "lock/process_tree.h"
#include "lock/supervision.h"

namespace dht_tool {

/// What dht has got from its caller.
struct Inheritance {
  std::vector<int> descriptors;    ///< the command gets only these
  std::vector<Process> processes;  ///< such as the `tee` of `dht lock ... > >(tee log)`; these are never signalled

  /// Call this before dht opens a connection. Throws CommandError if /proc is missing.
  static Inheritance record();
};

struct CommandOutcome {
  enum class Cause { own_end, deadline, supervisor_died };

  Cause cause = Cause::own_end;
  int status = 0;           ///< of the command, from `waitpid`
  int interrupt = 0;        ///< the signal that has ended the wait for other processes
  std::string ended{};      ///< names the processes that were told to end
  std::string survivors{};  ///< names the processes that could not be ended
};

class GuardedCommand {
 public:
  /// Starts the command. Deadlines are times of `uptime_s`.
  GuardedCommand(std::vector<std::string> words, const SupervisionTimes& times, Inheritance inheritance);
  ~GuardedCommand();
  GuardedCommand(const GuardedCommand&) = delete;
  GuardedCommand& operator=(const GuardedCommand&) = delete;

  /// Has no effect once a deadline has passed.
  void set_deadline(double deadline_s) const noexcept;
  /// Forwards signals until all descendants have ended. `on_lingering` gets the names of those that outlive the
  /// command.
  CommandOutcome wait(const std::function<void(const std::string&)>& on_lingering);

 private:
  void forward_signals();
  /// Returns false once the supervisor has ended.
  bool reap_children() const;
  std::string kill_orphans() const;

  Inheritance inheritance_;
  int signals_ = -1;
  int orders_ = -1;
  int reports_ = -1;
  pid_t supervisor_ = 0;
  double last_ctrl_c_s_ = 0;
};

}  // namespace dht_tool
