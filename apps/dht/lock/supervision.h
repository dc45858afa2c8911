// Supervision: decides when the processes of a locked command are ended. Times are seconds of one monotonic clock.
//
// Thread rule: a plain value without I/O.
#pragma once

#include <algorithm>
#include <limits>

namespace dht_tool {

struct SupervisionTimes {
  double deadline_s = 0;  ///< when the lock counts as lost, unless it is renewed
  double grace_s = 0;     ///< from SIGTERM to SIGKILL
  double linger_s = 0;    ///< how long other processes may run after the command has ended
};

class Supervision {
 public:
  enum class Step { wait, announce_wait, terminate, kill, give_up };

  /// Most processes that outlive the command only flush their output, so a short wait is not announced.
  static constexpr double kSilentWaitS = 1;
  /// A process that still runs this long after SIGKILL may not be signalled, or hangs in the kernel.
  static constexpr double kKillPatienceS = 3;

  explicit Supervision(const SupervisionTimes& times) : times_(times) {}

  /// A renewal cannot undo a loss that `next` has acted on.
  void set_deadline(double deadline_s) {
    if (!has_acted_on_loss_) times_.deadline_s = deadline_s;
  }

  /// Nobody renews the lock any more.
  void on_holder_end(double now_s) { times_.deadline_s = std::min(times_.deadline_s, now_s); }

  void on_command_end(double now_s) {
    announce_at_s_ = now_s + kSilentWaitS;
    terminate_at_s_ = now_s + times_.linger_s;
  }

  /// Ends an announced wait. An earlier signal may be the one that has ended the command, and the other processes must
  /// get the time to clean up after it.
  void on_interrupt(double now_s) {
    if (has_announced_) terminate_at_s_ = std::min(terminate_at_s_, now_s);
  }

  bool is_lost(double now_s) const { return now_s >= times_.deadline_s; }

  /// Call this regularly while any process runs. `kill` is repeated, because a process may fork before it is killed.
  Step next(double now_s) {
    has_acted_on_loss_ = is_lost(now_s);
    if (now_s >= give_up_at_s_) return Step::give_up;
    if (now_s >= kill_at_s_) {
      give_up_at_s_ = std::min(give_up_at_s_, now_s + kKillPatienceS);
      return Step::kill;
    }
    if (kill_at_s_ != kNever) return Step::wait;
    if (is_lost(now_s) || now_s >= terminate_at_s_) {
      // A late SIGTERM must not delay the SIGKILL beyond the expiry of the lock.
      kill_at_s_ = std::min(now_s, times_.deadline_s) + times_.grace_s;
      return Step::terminate;
    }
    if (has_announced_ || now_s < announce_at_s_) return Step::wait;
    has_announced_ = true;
    return Step::announce_wait;
  }

 private:
  static constexpr double kNever = std::numeric_limits<double>::infinity();

  SupervisionTimes times_;
  double announce_at_s_ = kNever;
  double terminate_at_s_ = kNever;
  double kill_at_s_ = kNever;
  double give_up_at_s_ = kNever;
  bool has_announced_ = false;
  bool has_acted_on_loss_ = false;
};

}  // namespace dht_tool
