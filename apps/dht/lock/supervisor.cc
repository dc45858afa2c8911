#include "lock/supervisor.h"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <exception>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lock/process_tree.h"
#include "lock/uptime.h"
#include "output.h"

namespace dht_tool {
namespace {

static_assert(sizeof(SupervisorReport) <= PIPE_BUF);

/// The supervisor reads the clock this often, because the timeout of `poll` does not count a suspension.
constexpr int kSupervisorTickMs = 20;
/// A program that handles Ctrl-Z first restores the terminal, and then stops itself.
constexpr double kUndoStopsForS = 1;

int require_call(int result, const char* name) {
  if (result < 0) throw std::system_error(errno, std::system_category(), name);
  return result;
}

/// For a moment at which some descendant is known to run.
SupervisorReport::Text name_descendants() {
  std::string names = describe_processes(find_descendants());
  if (names.empty()) names = "unknown (hidden in /proc, or just ended)";
  SupervisorReport::Text text{};
  names.copy(text.data(), text.size() - 1);
  return text;
}

void signal_descendants(int number) {
  for (const Process& process : find_descendants())
    send_signal(process, number);
}

void continue_stopped_descendants() {
  for (const Process& process : find_descendants()) {
    if (process.is_stopped()) send_signal(process, SIGCONT);
  }
}

class LockSupervisor {
 public:
  explicit LockSupervisor(SupervisorSetup setup) : setup_(std::move(setup)), supervision_(setup_.times) {}

  void run() {
    start_command();
    while (reap_children() && take_step())
      await_events();
    report_.is_final = true;
    report_.is_lost = supervision_.is_lost(uptime_s());
    if (!send_report() && report_.survivors[0] != 0)
      print_notice("dht:" + survivors_sentence(report_.survivors.data()));
  }

 private:
  void start_command() {
    require_call(::prctl(PR_SET_CHILD_SUBREAPER, 1), "prctl");
    ::prctl(PR_SET_NAME, "lock-supervisor");  // so that `killall dht` spares this process
    sigset_t child_signal;
    sigemptyset(&child_signal);
    sigaddset(&child_signal, SIGCHLD);
    child_events_ = require_call(::signalfd(-1, &child_signal, SFD_CLOEXEC | SFD_NONBLOCK), "signalfd");

    // The command must not run before the supervisor has left the group, nor after the deadline.
    std::array<int, 2> gate{};
    require_call(::pipe2(gate.data(), O_CLOEXEC), "pipe2");
    command_ = require_call(::fork(), "fork");
    if (command_ == 0) {
      ::close(gate[1]);
      execute_after(gate[0]);
    }
    require_call(::setsid(), "setsid");
    if (!supervision_.is_lost(uptime_s())) {
      require_call(static_cast<int>(::write(gate[1], "", 1)), "write");
    } else {
      supervision_.next(uptime_s());  // makes the loss final
    }
    ::close(gate[0]);
    ::close(gate[1]);
  }

  [[noreturn]] void execute_after(int gate) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // in case both dht and the supervisor are killed
    if (char byte = 0; ::read(gate, &byte, 1) != 1) ::_exit(126);
    ::pthread_sigmask(SIG_SETMASK, &setup_.command_mask, nullptr);
    std::vector<char*> arguments(setup_.words.size() + 1);
    std::ranges::transform(setup_.words, arguments.begin(), [](std::string& word) { return word.data(); });
    ::execvp(arguments[0], arguments.data());
    const int error = errno;
    print_notice(fmt::format("dht: Cannot run {}: {}.", arguments[0], std::system_category().message(error)));
    ::_exit(error == ENOENT ? 127 : 126);
  }

  /// Returns false if no descendant is left. Unlike a reading of /proc, this cannot miss a process.
  bool reap_children() {
    for (int status = 0;;) {
      const pid_t child = ::waitpid(-1, &status, WNOHANG);
      if (child <= 0) return child == 0;
      if (child != command_ || has_command_ended_) continue;
      has_command_ended_ = true;
      report_.status = status;
      supervision_.on_command_end(uptime_s());
    }
  }

  /// Returns false if the remaining descendants cannot be ended.
  bool take_step() {
    const double now_s = uptime_s();
    if (has_command_ended_ && !report_.lingering_since_s) report_.lingering_since_s = now_s;
    switch (supervision_.next(now_s)) {
      case Supervision::Step::wait:
        if (now_s < undo_stops_until_s_) continue_stopped_descendants();
        break;
      case Supervision::Step::announce_wait:
        report_.awaited = name_descendants();
        send_report();
        break;
      case Supervision::Step::terminate:
        if (report_.ended[0] == 0) report_.ended = name_descendants();
        signal_descendants(SIGTERM);
        continue_stopped_descendants();
        break;
      case Supervision::Step::kill:
        if (!has_command_ended_) ::kill(command_, SIGKILL);  // `hidepid` may hide it in /proc
        kill_children();
        signal_descendants(SIGKILL);
        break;
      case Supervision::Step::give_up:
        report_.survivors = name_descendants();
        return false;
    }
    return true;
  }

  void await_events() {
    std::array<pollfd, 2> inputs{{{child_events_, POLLIN, 0}, {setup_.orders, POLLIN, 0}}};
    ::poll(inputs.data(), inputs.size(), kSupervisorTickMs);
    for (signalfd_siginfo event{}; ::read(child_events_, &event, sizeof event) > 0;) {
    }
    while (setup_.orders >= 0) {
      SupervisorOrder order;
      const ssize_t size = ::read(setup_.orders, &order, sizeof order);
      if (size < 0) return;
      if (size == 0) {
        ::close(std::exchange(setup_.orders, -1));
        supervision_.on_holder_end(uptime_s());
      } else if (order.signal == 0) {
        supervision_.set_deadline(order.deadline_s);
      } else if (order.sender != command_) {  // after its `kill 0`, the command must not get the signal again
        forward(order);
      }
    }
  }

  void forward(const SupervisorOrder& order) {
    const int number = order.signal;
    if (number == SIGTSTP) {
      undo_stops_until_s_ = uptime_s() + kUndoStopsForS;
      return;
    }
    const bool is_interrupt = number == SIGHUP || number == SIGINT || number == SIGQUIT || number == SIGTERM;
    if (is_interrupt && has_command_ended_) {
      report_.interrupt = number;
      // The signal may cut their work short, which must not pass for a success.
      if (report_.status == 0) report_.ended = name_descendants();
      supervision_.on_interrupt(uptime_s());
    }
    if (!order.is_from_terminal) {
      signal_descendants(number);
    } else if (!has_command_ended_ && ::getpgid(command_) == command_) {
      // The terminal has signalled only dht's group, and a command such as `timeout` has left that group.
      ::kill(-command_, number);
    }
    if (is_interrupt) continue_stopped_descendants();
  }

  /// Returns false if dht has ended.
  bool send_report() const { return ::write(setup_.reports, &report_, sizeof report_) > 0; }

  SupervisorSetup setup_;
  Supervision supervision_;
  SupervisorReport report_;
  int child_events_ = -1;
  pid_t command_ = 0;
  bool has_command_ended_ = false;  ///< its id may belong to another process then
  double undo_stops_until_s_ = 0;
};

}  // namespace

void run_supervisor(SupervisorSetup setup) noexcept {
  sigset_t all;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, nullptr);
  try {
    LockSupervisor(std::move(setup)).run();
  } catch (const std::exception& error) {
    print_notice(fmt::format("dht: The supervisor of the command has failed: {}", error.what()));
  }
  ::_exit(0);
}

std::string survivors_sentence(const std::string& survivors) {
  if (survivors.empty()) return "";
  return fmt::format(" These processes could not be ended, and still run without the lock: {}.", survivors);
}

}  // namespace dht_tool
