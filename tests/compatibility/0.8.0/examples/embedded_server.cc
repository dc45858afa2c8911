// A program that is a member of a cluster, serves all of dhtd's API, and adds a route. It takes dhtd's flags, and runs
// until it gets SIGINT or SIGTERM:
//
//   example_embedded_server --port 9876 &
//   curl -X POST localhost:9876/visits/home
#include <csignal>
#include <exception>
#include <iostream>
#include <string>
#include <utility>

#include <unistd.h>

#include <dht/server.h>

namespace {

void count_visit(const dht::HttpRequest& request, dht::HttpResponder send) {
  request.table.increment(request.path, [send = std::move(send)](std::error_code error, std::int64_t sum) mutable {
    send({.status = error ? 500U : 200U, .body = (error ? error.message() : std::to_string(sum)) + "\n"});
  });
}

}  // namespace

int main(int argc, char** argv) try {
  dht::ParsedCommandLine flags = dht::parse_command_line(argc, argv);
  std::cout << flags.out;
  std::cerr << flags.err;
  if (!flags.options) return flags.exit_code;
  for (const std::string& warning : flags.warnings)
    std::cerr << warning << '\n';

  // Signals belong to the program. Block them before the server starts its threads, so that only `sigwait` gets them.
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  flags.options->log = [&](dht::LogLevel level, std::string_view line) {
    if (level >= flags.log_level) std::cerr << std::string(line) + '\n';
  };
  flags.options->on_end = [](const dht::Status&) { kill(getpid(), SIGTERM); };  // the server may end by itself
  dht::Server server{*flags.options, {.routes = {{"POST", "/visits/", count_visit}}}};
  server.start();

  int signal = 0;
  sigwait(&signals, &signal);
  server.stop();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
