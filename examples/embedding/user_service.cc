// Runs a UserService as a member of its own cluster, with dhtd's flags. SIGINT and SIGTERM stop the process for a
// restart. SIGUSR1 removes it from the cluster, and then stops it.
//
//   example_user_service --port 9001 --data-dir a --join localhost:9001 --expect 1 &
//   example_user_service --port 9002 --data-dir b --join localhost:9001 --expect 1 &
//   curl -d anna@example.com localhost:9001/users/7
//   curl localhost:9002/emails/anna@example.com
//   kill -USR1 $!
#include "user_service.h"

#include <csignal>
#include <exception>
#include <iostream>
#include <string>
#include <string_view>

#include <unistd.h>

#include <dht/rocksdb.h>
#include <dht/server.h>

int main(int argc, char** argv) try {
  dht::ParsedCommandLine flags = dht::parse_command_line(argc, argv);
  std::cout << flags.out;
  std::cerr << flags.err;
  if (!flags.options) return flags.exit_code;
  for (const std::string& warning : flags.warnings)
    std::cerr << warning << '\n';

  // Block the signals before the server starts its threads, so that only `sigwait` gets them.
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
  server.wait_until_ready();
  service.follow(server.table());  // makes a mirror
  server.open_routes();

  int signal = 0;
  sigwait(&signals, &signal);
  if (signal == SIGUSR1) server.leave();
  server.stop();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
