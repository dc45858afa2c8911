// The smallest program with a server in it.
#include <exception>
#include <iostream>

#include <dht/server.h>

int main() try {
  dht::Server server{{.port = 0}};
  server.start();                      // HTTP, Redis, /metrics, /ui/ and other nodes, on one port
  server.table().put("key", "value");  // the same table, in the process
  server.stop();                       // hands the data over, as SIGTERM does in dhtd
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
