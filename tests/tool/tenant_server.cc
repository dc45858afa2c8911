// Stands in for dhtd in tests: a server in memory with the manual's partitioner. It runs until it is killed.
#include <exception>
#include <iostream>
#include <string>

#include <dht/server.h>

#include "../tenant_partitioner.h"

int main(int argc, char** argv) try {
  dht::ParsedCommandLine flags = dht::parse_command_line(argc, argv);
  std::cerr << flags.err;
  if (!flags.options) return flags.exit_code;
  flags.options->log = [](dht::LogLevel level, std::string_view line) {
    if (level >= dht::LogLevel::info) std::cerr << std::string(line) + '\n';
  };
  const dhtd::testing::TenantPartitioner partitioner;
  dht::Server server{*flags.options, {.partitioner = &partitioner}};
  server.start();
  server.wait();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
