#include <cstdio>
#include <exception>
#include <memory>
#include <stdexcept>
#include <string>
#include <system_error>
#include <vector>

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <dht/server.h>
#ifdef DHTD_WITH_ROCKSDB
#include <dht/rocksdb.h>
#endif

#include "jemalloc.h"
#include "log.h"
#include "man_page.h"
#include "signals.h"
#include "supervisor.h"

namespace {

using dhtd::kCannotStart;
using dhtd::kStorageFailed;

/// Returns the exit code if the server cannot start. A full disk has the same exit code at the start as later.
int exit_code_for(const std::exception& error) {
  const auto* const of_system = dynamic_cast<const std::system_error*>(&error);
  const bool is_disk_full = of_system != nullptr && of_system->code() == std::errc::no_space_on_device;
  return is_disk_full ? kStorageFailed : kCannotStart;
}

std::unique_ptr<dht::Storage> open_data_dir([[maybe_unused]] const dht::RocksdbOptions& options) {
#ifdef DHTD_WITH_ROCKSDB
  return dht::make_rocksdb_storage(options);
#else
  throw std::runtime_error(
      "--data-dir cannot be used, because this dhtd was built without RocksDB; leave the option out, or install "
      "librocksdb-dev and build dhtd again");
#endif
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

int run(const dht::ParsedCommandLine& parsed) {
  const dhtd::Log log(parsed.log_format, parsed.log_level);
  for (const std::string& warning : parsed.warnings)
    log.sink()(dht::LogLevel::warning, warning);
  try {
    dhtd::Supervisor(*parsed.options, {.open_data_dir = open_data_dir}, log).run();
  } catch (const std::exception& error) {
    log.sink()(dht::LogLevel::error, "cannot start: " + why_not_started(error));
    return exit_code_for(error);
  }
  log.sink()(dht::LogLevel::info, "stopped");
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  open_standard_streams();
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  const std::string first = arguments.empty() ? "" : arguments.front();
  if (first.starts_with("make-") || first == "add-host" || first == "remove-host" || first == "renew-certificates")
    return dht::run_make_command(arguments);
  auto parsed = dht::parse_command_line(argc, argv);
  std::fputs((parsed.manual ? dhtd::man_page("dhtd", *parsed.manual, {}, "dht(1)") + "\n" : parsed.out).c_str(),
             stdout);
  if (parsed.exit_code != 0 && dhtd::logs_to_journal()) std::fputs("<3>", stderr);
  std::fputs(parsed.err.c_str(), stderr);
  if (!parsed.options) return parsed.exit_code;
#if defined(__SANITIZE_THREAD__)
  // The sanitizer can lose a signal during a thread's first blocking call, so make this call now.
  usleep(1);
#endif
  dhtd::ignore_signals();
  raise_descriptor_limit();
  umask(umask(0) | S_IRWXO);  // for a data directory of another owner, whose mode stays
  if (parsed.options->max_memory_bytes == 0) parsed.options->max_memory_bytes = parsed.fitting_memory_bytes;
  if (parsed.options->write_buffer_bytes == 0) parsed.options->write_buffer_bytes = parsed.fitting_write_buffer_bytes;
#ifdef DHTD_WITH_JEMALLOC
  if (parsed.options->max_memory_bytes != 0) dhtd::return_memory_soon();
#endif
  try {
    return run(parsed);
  } catch (const std::exception& error) {  // the log itself has failed
    std::fputs(("cannot start: " + why_not_started(error) + "\n").c_str(), stderr);
    return kCannotStart;
  }
}
