// Example of a program that uses dht-server: it takes dhtd's flags, and uses its server's table.
#include <array>

#include <dht/server.h>

int main() {
  const std::array arguments{"program_server", "--port=0", "--threads=1"};
  dht::Server server{dht::parse_command_line(arguments.size(), arguments.data()).options.value()};
  server.start();
  server.table().put("key", "value");
  return server.table().get("key").value().value == "value" ? 0 : 1;
}
