// Runs a UserService as a member of its own cluster, with dhtd's flags. SIGINT and SIGTERM stop the process for a
// restart. SIGUSR1 removes it from the cluster, and stops it if that has succeeded.
//
//   example_user_service --port 9001 --data-dir a --join localhost:9001 --expect 1 &
//   example_user_service --port 9002 --data-dir b --join localhost:9001 --expect 1 &
//   curl -d anna@example.com localhost:9001/users/7
//   curl localhost:9002/emails/anna@example.com
//   kill -USR1 $!
#include "user_service.h"

#include <csignal>
#include <ctime>
#include <exception>
#include <iostream>
#include <string>
#include <string_view>
#include <system_error>

#include <unistd.h>

#include <dht/rocksdb.h>
#include <dht/server.h>

namespace {

/// Like `wait_until_ready`, but without a time limit, because the other processes may start much later. Returns false
/// after a signal.
bool wait_for_cluster(const dht::Server& server, const sigset_t& signals) {
  constexpr timespec kPause{.tv_sec = 0, .tv_nsec = 50'000'000};
  while (!server.is_ready()) {
    if (sigtimedwait(&signals, nullptr, &kPause) > 0) return false;
  }
  return true;
}

/// Returns when the process should stop.
void serve(dht::Server& server, const sigset_t& signals) {
  for (int signal = 0; sigwait(&signals, &signal) == 0 && signal == SIGUSR1;) {
    try {
      server.leave();
      return;
    } catch (const std::system_error& refusal) {
      std::cerr << "This process goes on: " << refusal.what() << '\n';
    }
  }
}

}  // namespace

int main(int argc, char** argv) try {
  dht::ParsedCommandLine flags = dht::parse_command_line(argc, argv);
  std::cout << flags.out;
  std::cerr << flags.err;
  if (!flags.options) return flags.exit_code;
  for (const std::string& warning : flags.warnings)
    std::cerr << warning << '\n';

  // Block the signals before the server starts its threads, so that only this thread gets them.
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGINT, SIGTERM, SIGUSR1})
    sigaddset(&signals, signal);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  flags.options->log = [&](dht::LogLevel level, std::string_view line) {
    if (level >= flags.log_level) std::cerr << std::string(line) + '\n';
  };
  flags.options->on_end = [](const dht::Status&) { kill(getpid(), SIGTERM); };  // the server may end by itself

  UserService service;  // declared first, so that it outlives the server's calls of its routes
  dht::Server server{*flags.options,
                     {.open_data_dir = dht::make_rocksdb_storage, .routes = service.routes(), .defers_routes = true}};
  server.start();
  if (wait_for_cluster(server, signals)) {
    service.follow(server.table());  // makes a mirror
    server.open_routes();
    serve(server, signals);
  }
  server.stop();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
