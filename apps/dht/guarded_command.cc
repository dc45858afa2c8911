#include "guarded_command.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <ctime>
#include <system_error>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "command_error.h"
#include "output.h"

namespace dht_tool {
namespace {

/// The watchdog reads the clock this often, because the timeout of `poll` does not count a suspension.
constexpr int kWatchdogTickMs = 20;

int require_start(int result) {
  if (result >= 0) return result;
  throw CommandError(ExitCode::unavailable,
                     fmt::format("Cannot start a process: {}.", std::system_category().message(errno)));
}

/// Ends the group at the deadline, or as soon as the socket is closed. Exits with 1 if the deadline has passed.
[[noreturn]] void run_watchdog(int socket, double deadline_s, double grace_s) {
  // No signal for dht or for its process group may end or stop the watchdog.
  sigset_t all;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, nullptr);
  ::setsid();
  pid_t group = 0;
  if (::recv(socket, &group, sizeof group, MSG_WAITALL) <= 0) ::_exit(0);
  ::send(socket, "", 1, MSG_NOSIGNAL);
  for (pollfd input{socket, POLLIN, 0}; uptime_s() < deadline_s;) {
    if (::poll(&input, 1, kWatchdogTickMs) > 0 && ::recv(socket, &deadline_s, sizeof deadline_s, MSG_WAITALL) <= 0)
      break;
  }
  const double now_s = uptime_s();
  ::kill(-group, SIGTERM);
  while (::kill(-group, 0) == 0 && uptime_s() < std::min(now_s, deadline_s) + grace_s)
    ::poll(nullptr, 0, kWatchdogTickMs);
  ::kill(-group, SIGKILL);
  ::_exit(now_s < deadline_s ? 0 : 1);
}

}  // namespace

double uptime_s() noexcept {
  timespec now{};
#ifdef CLOCK_BOOTTIME
  ::clock_gettime(CLOCK_BOOTTIME, &now);
#else
  ::clock_gettime(CLOCK_MONOTONIC, &now);
#endif
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / 1e9;
}

GuardedCommand::GuardedCommand(std::vector<std::string> words, double deadline_s, double grace_s) {
  std::signal(SIGCHLD, SIG_DFL);  // if it is ignored, exit codes are lost
  sigemptyset(&signals_);
  for (const int number : {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGWINCH, SIGCHLD})
    sigaddset(&signals_, number);
  // A stop would end the renewals. SIGTTIN also comes when another program of the pipeline reads the terminal.
  sigset_t blocked = signals_;
  for (const int number : {SIGTSTP, SIGTTIN, SIGTTOU})
    sigaddset(&blocked, number);
  sigset_t former_mask;
  ::pthread_sigmask(SIG_BLOCK, &blocked, &former_mask);

  std::array<int, 2> sockets{};
  require_start(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets.data()));
  to_watchdog_ = sockets[0];
  watchdog_ = require_start(::fork());
  if (watchdog_ == 0) {
    ::close(to_watchdog_);
    run_watchdog(sockets[1], deadline_s, grace_s);
  }
  ::close(sockets[1]);
  command_ = require_start(::fork());
  if (command_ == 0) execute(words, former_mask);
  // The watchdog's reply shows that the group exists, and that no deadline can overtake the group's id.
  char reply = 0;
  ::recv(to_watchdog_, &reply, 1, 0);
  terminal_ = ::open("/dev/tty", O_RDWR);
}

GuardedCommand::~GuardedCommand() {
  ::close(to_watchdog_);
  if (terminal_ >= 0) ::close(terminal_);
}

void GuardedCommand::execute(std::vector<std::string>& words, const sigset_t& mask) const {
  ::setpgid(0, 0);
  // The child sends its id itself, so that it never runs unknown to the watchdog.
  const pid_t group = ::getpid();
  ::send(to_watchdog_, &group, sizeof group, MSG_NOSIGNAL);
  ::close(to_watchdog_);
  ::pthread_sigmask(SIG_SETMASK, &mask, nullptr);
  std::vector<char*> arguments(words.size() + 1);
  std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
  ::execvp(arguments[0], arguments.data());
  const int error = errno;
  print_notice(fmt::format("dht: Cannot run {}: {}.", words[0], std::system_category().message(error)));
  ::_exit(error == ENOENT ? 127 : 126);
}

void GuardedCommand::set_deadline(double deadline_s) const noexcept {
  ::send(to_watchdog_, &deadline_s, sizeof deadline_s, MSG_NOSIGNAL | MSG_DONTWAIT);
}

std::optional<int> GuardedCommand::wait() {
  int status = 0;
  int verdict = 0;
  bool has_watchdog = true;
  for (int number = 0; ::sigwait(&signals_, &number) == 0;) {
    if (number != SIGCHLD) ::kill(-command_, number);
    // A stopped command could not end.
    if (number == SIGHUP || number == SIGINT || number == SIGQUIT || number == SIGTERM) ::kill(-command_, SIGCONT);
    if (has_watchdog && ::waitpid(watchdog_, &verdict, WNOHANG) == watchdog_) {
      has_watchdog = false;
      ::kill(-command_, SIGKILL);  // in case the watchdog was killed
    }
    if (::waitpid(command_, &status, WNOHANG | WUNTRACED) != command_) continue;
    if (!WIFSTOPPED(status)) break;
    continue_after(WSTOPSIG(status));
  }
  ::shutdown(to_watchdog_, SHUT_WR);
  if (has_watchdog) ::waitpid(watchdog_, &verdict, 0);
  if (::tcgetpgrp(terminal_) == command_) ::tcsetpgrp(terminal_, ::getpgrp());
  if (verdict != 0) return std::nullopt;
  return status;
}

/// The command gets the terminal only when it needs it, because other programs of a pipeline may use it, too. Ctrl-Z is
/// undone, because the shell would not get the terminal back.
void GuardedCommand::continue_after(int stop_signal) const {
  // Some editors answer Ctrl-Z with SIGSTOP.
  if (stop_signal == SIGSTOP && ::tcgetpgrp(terminal_) != command_) return;
  if (stop_signal == SIGTTIN || stop_signal == SIGTTOU) {
    // A background job that needs the terminal waits for the shell's `fg`.
    if (::tcgetpgrp(terminal_) != ::getpgrp()) std::raise(SIGSTOP);
    if (::tcgetpgrp(terminal_) == ::getpgrp()) ::tcsetpgrp(terminal_, command_);
  }
  ::kill(-command_, SIGCONT);
}

}  // namespace dht_tool
