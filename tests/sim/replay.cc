#include "replay.h"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <system_error>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/wait.h>
#include <unistd.h>

namespace sim {
namespace {

ExitCode run(const Options& options, const Simulator& simulate) {
  dht::testing::SimulationOptions traced = options.of_seed(options.seed);
  traced.trace = [](std::string_view line) { fmt::print("{}\n", line); };
  const auto report = simulate(traced);
  fmt::print("{} operations, {:.3f} virtual seconds, fingerprint {:016x}\n", report.operations,
             std::chrono::duration<double>(report.virtual_time).count(), report.fingerprint);
  if (!report.excuses.empty()) fmt::print("excuses: {}\n", fmt::join(report.excuses, ", "));
  if (report.ending == dht::testing::Ending::clean) {
    fmt::print("seed {}: clean\n", options.seed);
  } else {
    fmt::print("seed {}: {} ({}): {}\n{}", options.seed,
               report.ending == dht::testing::Ending::stall ? "stall" : "wrong answer", report.property, report.reason,
               report.detail);
  }
  std::fflush(stdout);
  return exit_code_of(report.ending);
}

}  // namespace

ExitCode replay(const Options& options, const Simulator& simulate) {
  const pid_t pid = fork();
  if (pid < 0) throw std::system_error(errno, std::generic_category(), "fork");
  if (pid == 0) {
    // Prints line by line, so that the message of a failed assertion comes after the trace that led to it.
    std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);
    _exit(run(options, simulate));
  }
  int status = 0;
  waitpid(pid, &status, 0);
  if (WIFEXITED(status)) return static_cast<ExitCode>(WEXITSTATUS(status));
  fmt::print("seed {}: crash ({})\n", options.seed, strsignal(WTERMSIG(status)));
  return kCrash;
}

}  // namespace sim
