#include <cstdio>
#include <cstdlib>
#include <exception>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include <fcntl.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include "credentials/make_commands.h"
#include "log.h"
#include "options.h"
#include "server.h"

namespace {

constexpr int kCannotStart = 1;

/// Returns the exit code if the server cannot start. A full disk has the same exit code at the start as later.
int exit_code_for(const std::exception& error) {
  const auto* const of_system = dynamic_cast<const std::system_error*>(&error);
  const bool is_disk_full = of_system != nullptr && of_system->code() == std::errc::no_space_on_device;
  return is_disk_full ? dhtd::Server::kStorageFailed : kCannotStart;
}

std::optional<std::string> environment(const std::string& variable) {
  const char* value = std::getenv(variable.c_str());
  return value == nullptr ? std::nullopt : std::optional<std::string>(value);
}

/// Raises the limit of open files as far as the system allows, because each connection is an open file.
void raise_descriptor_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);  // if this fails, fewer connections are possible
}

std::string why_not_started(const std::exception& error) {
  const auto* const system = dynamic_cast<const std::system_error*>(&error);
  if (system == nullptr || system->code() != std::errc::resource_unavailable_try_again) return error.what();
  return "the system refuses to start so many threads. Lower --threads, or raise the limits of threads and memory "
         "(ulimit -u and -v; TasksMax= for systemd; the pids limit of a container)";
}

/// Opens /dev/null for each standard stream that is closed. Otherwise a file of the data directory could get the
/// descriptor number of stderr, and the log would be written into this file.
void open_standard_streams() {
  int opened = 0;
  while (opened >= 0 && opened <= STDERR_FILENO)
    opened = open("/dev/null", O_RDWR);
  if (opened > STDERR_FILENO) close(opened);
}

/// Ignores signals that would end or stop the process. SIGPIPE, SIGXFSZ and SIGTTOU come from a write: to a broken
/// connection, to a file at its size limit, or from the background to a terminal. The other signals usually mean "read
/// your files again", and `Server` logs them.
void ignore_signals() {
  for (const int number : {SIGPIPE, SIGXFSZ, SIGTTOU, SIGHUP, SIGUSR1, SIGUSR2})
    signal(number, SIG_IGN);
}

int serve(const dhtd::Options& options, const std::vector<std::string>& warnings) {
  const dhtd::Log log(options.log_format, options.log_level);
  for (const std::string& warning : warnings)
    log.sink()(dht::LogLevel::warning, warning);
  int exit_code = dhtd::Server::kStartAgain;
  try {
    while (exit_code == dhtd::Server::kStartAgain) {
      dhtd::Server server(options, log.sink());
      exit_code = server.run();
      if (server.must_end_at_once()) {
        log.flush();
        std::_Exit(exit_code);
      }
    }
  } catch (const std::exception& error) {
    log.sink()(dht::LogLevel::error, "cannot start: " + why_not_started(error));
    return exit_code_for(error);
  }
  log.sink()(dht::LogLevel::info, "stopped");
  return exit_code;
}

}  // namespace

int main(int argc, char** argv) {
  open_standard_streams();
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (!arguments.empty() && arguments.front().starts_with("make-")) return dhtd::run_make_command(arguments);
  const auto parsed = dhtd::parse_options(arguments, environment);
  std::fputs(parsed.out.c_str(), stdout);
  std::fputs(parsed.err.c_str(), stderr);
  if (!parsed.options) return parsed.exit_code;
#if defined(__SANITIZE_THREAD__)
  // The sanitizer of g++ 12 can lose a signal during a thread's first blocking call, so make this call now.
  usleep(1);
#endif
  ignore_signals();
  raise_descriptor_limit();
  try {
    return serve(*parsed.options, parsed.warnings);
  } catch (const std::exception& error) {  // the log itself has failed
    std::fputs(("cannot start: " + why_not_started(error) + "\n").c_str(), stderr);
    return kCannotStart;
  }
}
