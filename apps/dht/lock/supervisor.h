// The supervisor: the process between dht and a locked command. It is a subreaper, so each process that the command
// starts stays its descendant, whatever group or session that process enters. It exits when no descendant is left.
//
// The command stays in dht's process group, so terminals and shells treat it as they would without dht. The supervisor
// has a session of its own, so it keeps the deadline while this group is stopped, and after the group was killed.
//
// Thread rule: call `run_supervisor` in a new child process.
#pragma once

#include <array>
#include <csignal>
#include <optional>
#include <string>
#include <vector>

#include "lock/supervision.h"

namespace dht_tool {

/// From dht to the supervisor. Orders and reports are shorter than PIPE_BUF, so a pipe never splits one.
struct SupervisorOrder {
  int signal = 0;  ///< a signal that dht has got, or zero for a new deadline
  bool is_from_terminal = false;
  int sender = 0;
  double deadline_s = 0;
};

/// From the supervisor to dht. Each text names processes, or is empty.
struct SupervisorReport {
  using Text = std::array<char, 640>;

  bool is_final = false;
  bool is_lost = false;
  int status = 0;                             ///< of the command, from `waitpid`
  int interrupt = 0;                          ///< the signal that has ended the wait for other processes
  std::optional<double> lingering_since_s{};  ///< set if processes have outlived the command
  Text awaited{};                             ///< outlive the command
  Text ended{};                               ///< were told to end
  Text survivors{};                           ///< could not be ended
};

struct SupervisorSetup {
  std::vector<std::string> words;
  SupervisionTimes times;
  sigset_t command_mask{};
  int orders = -1;  ///< a pipe that does not block, and ends when dht ends
  int reports = -1;
};

[[noreturn]] void run_supervisor(SupervisorSetup setup) noexcept;

/// The sentence about processes that could not be ended, with a blank before it. Empty if there are none.
std::string survivors_sentence(const std::string& survivors);

}  // namespace dht_tool
