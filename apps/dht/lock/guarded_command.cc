#include "lock/guarded_command.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <system_error>
#include <thread>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "command_error.h"
#include "lock/supervisor.h"
#include "lock/uptime.h"

namespace dht_tool {
namespace {

int require_start(int result) {
  if (result >= 0) return result;
  throw CommandError(ExitCode::unavailable,
                     fmt::format("Cannot start a process: {}.", std::system_category().message(errno)));
}

std::vector<int> open_descriptors() {
  std::vector<int> descriptors = list_numbers("/proc/self/fd");
  // The listing includes its own descriptor.
  std::erase_if(descriptors, [](int descriptor) { return ::fcntl(descriptor, F_GETFD) < 0; });
  return descriptors;
}

/// libcurl opens its sockets without this flag, and has no option for those that it uses internally.
void close_on_exec_except(const std::vector<int>& kept) {
  for (const int descriptor : open_descriptors()) {
    if (!std::ranges::contains(kept, descriptor)) ::fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  }
}

/// Omits the signals that the caller ignores, as `nohup` does.
sigset_t handled_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGWINCH, SIGTSTP, SIGCHLD}) {
    struct sigaction action {};
    ::sigaction(number, nullptr, &action);
    if (action.sa_handler != SIG_IGN) sigaddset(&signals, number);
  }
  return signals;
}

/// If the pipe is full, the order is dropped, and the supervisor keeps its last deadline.
void send_order(int pipe, const SupervisorOrder& order) noexcept {
  [[maybe_unused]] const ssize_t size = ::write(pipe, &order, sizeof order);
}

}  // namespace

Inheritance Inheritance::record() { return {.descriptors = open_descriptors(), .processes = find_descendants()}; }

GuardedCommand::GuardedCommand(std::vector<std::string> words, const SupervisionTimes& times, Inheritance inheritance)
    : inheritance_(std::move(inheritance)) {
  SupervisorSetup setup{.words = std::move(words), .times = times};
  std::signal(SIGCHLD, SIG_DFL);  // if it is ignored, exit codes are lost
  sigset_t signals = handled_signals();
  signals_ = require_start(::signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK));
  sigaddset(&signals, SIGPIPE);
  ::pthread_sigmask(SIG_BLOCK, &signals, &setup.command_mask);
  close_on_exec_except(inheritance_.descriptors);
  require_start(::prctl(PR_SET_CHILD_SUBREAPER, 1));

  std::array<int, 2> orders{};
  std::array<int, 2> reports{};
  require_start(::pipe2(orders.data(), O_CLOEXEC | O_NONBLOCK));
  require_start(::pipe2(reports.data(), O_CLOEXEC | O_NONBLOCK));
  setup.orders = orders[0];
  orders_ = orders[1];
  reports_ = reports[0];
  setup.reports = reports[1];
  supervisor_ = require_start(::fork());
  if (supervisor_ == 0) {
    ::close(orders_);
    ::close(reports_);
    run_supervisor(std::move(setup));
  }
  ::close(setup.orders);
  ::close(setup.reports);
}

GuardedCommand::~GuardedCommand() {
  ::close(orders_);
  ::close(reports_);
  ::close(signals_);
}

void GuardedCommand::set_deadline(double deadline_s) const noexcept { send_order(orders_, {.deadline_s = deadline_s}); }

CommandOutcome GuardedCommand::wait(const std::function<void(const std::string&)>& on_lingering) {
  using Cause = CommandOutcome::Cause;
  SupervisorReport report;
  for (bool has_supervisor = true; has_supervisor;) {
    std::array<pollfd, 2> inputs{{{signals_, POLLIN, 0}, {reports_, POLLIN, 0}}};
    ::poll(inputs.data(), inputs.size(), -1);
    forward_signals();
    has_supervisor = reap_children();
    while (::read(reports_, &report, sizeof report) > 0) {
      if (!report.is_final) on_lingering(report.awaited.data());
    }
  }
  if (!report.is_final) return {.cause = Cause::supervisor_died, .survivors = kill_orphans()};
  // Ctrl-C may have killed the last processes before the supervisor got the order.
  forward_signals();
  if (report.lingering_since_s && last_ctrl_c_s_ > *report.lingering_since_s) report.interrupt = SIGINT;
  return {.cause = report.is_lost ? Cause::deadline : Cause::own_end,
          .status = report.status,
          .interrupt = report.interrupt,
          .ended = report.ended.data(),
          .survivors = report.survivors.data()};
}

void GuardedCommand::forward_signals() {
  for (signalfd_siginfo event{}; ::read(signals_, &event, sizeof event) > 0;) {
    const int number = static_cast<int>(event.ssi_signo);
    if (number == SIGCHLD) continue;
    // A terminal sends SIGHUP only to the leader of its session, and all other signals to the whole group.
    const bool is_from_terminal = event.ssi_code == SI_KERNEL && number != SIGHUP;
    if (is_from_terminal && number == SIGINT) last_ctrl_c_s_ = uptime_s();
    send_order(orders_,
               {.signal = number, .is_from_terminal = is_from_terminal, .sender = static_cast<int>(event.ssi_pid)});
  }
}

/// Reaps all children, because dht may be process 1 of a container.
bool GuardedCommand::reap_children() const {
  bool has_supervisor = true;
  for (int status = 0;;) {
    const pid_t child = ::waitpid(-1, &status, WNOHANG | WUNTRACED);
    if (child <= 0) return has_supervisor;
    if (child != supervisor_) continue;
    has_supervisor = WIFSTOPPED(status);
    if (has_supervisor) ::kill(supervisor_, SIGCONT);  // a stopped supervisor would miss the deadline
  }
}

/// dht is a subreaper, too, so it has adopted the children of the supervisor. Returns the names of the survivors.
std::string GuardedCommand::kill_orphans() const {
  const double give_up_s = uptime_s() + Supervision::kKillPatienceS;
  for (;;) {
    const std::vector<Process> orphans = find_descendants(inheritance_.processes);
    if (orphans.empty() || uptime_s() >= give_up_s) return describe_processes(orphans);
    for (const Process& orphan : orphans)
      send_signal(orphan, SIGKILL);
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    while (::waitpid(-1, nullptr, WNOHANG) > 0) {
    }
  }
}

}  // namespace dht_tool
