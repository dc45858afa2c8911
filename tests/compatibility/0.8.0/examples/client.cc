// A program that uses a cluster without being a member: a typed view, an update and a lock.
//
//   example_client db1:9876,db2:9876        with the token in DHT_TOKEN, if the servers have tokens
#include <cstdlib>
#include <exception>
#include <iostream>
#include <optional>

#include <dht/client.h>
#include <dht/lock.h>
#include <dht/typed_table.h>

int main(int argc, char** argv) try {
  const char* const token = std::getenv("DHT_TOKEN");
  dht::Client client{{.servers = argc > 1 ? argv[1] : "localhost:9876", .token = token != nullptr ? token : ""}};

  const dht::Lock lock{client, "lock:runs"};
  const dht::TypedTable<int> runs{client, "runs:"};
  const std::optional<int> count = runs.update("example", [](std::optional<int> old) { return old.value_or(0) + 1; });
  std::cout << "run number " << count.value_or(0) << ", with fencing token " << lock.token() << '\n';
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
