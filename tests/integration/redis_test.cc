// Redis clients on real processes with several threads. tests/redis has the real client libraries.

#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include "support/socket.h"
#include "support/test_node.h"

namespace dht::integration {
namespace {

Socket connect_redis(const TestNode& node) {
  Socket socket = Socket::connect(node.endpoint(), kPatience);
  socket.send("*1\r\n$4\r\nPING\r\n");
  REQUIRE(socket.receive() == "+PONG\r\n");
  return socket;
}

std::string all_replies(Socket& socket) {
  socket.finish_sending();
  std::string replies;
  for (std::string part = socket.receive(); !part.empty(); part = socket.receive())
    replies += part;
  return replies;
}

TEST_CASE("pipelines of Redis clients keep their order through nodes with several threads") {
  Nodes nodes = start_cluster(2, "n", {"--threads", "2"});
  std::vector<Socket> clients;
  for (std::size_t client = 0; client < 6; ++client) {
    std::string pipeline;
    for (int i = 0; i < 50; ++i) {
      pipeline += fmt::format("SET {0} 1\nINCR {0}\nWATCH {0}\nMULTI\nAPPEND {0} x\nEXEC\nMGET {0} other\n",
                              fmt::format("{}-{}", client, i));
    }
    clients.emplace_back(connect_redis(nodes[client % 2])).send(pipeline);
  }
  std::string expected;
  for (int i = 0; i < 50; ++i)
    expected += "+OK\r\n:2\r\n+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:2\r\n*2\r\n$2\r\n2x\r\n$-1\r\n";
  for (Socket& client : clients)
    CHECK(all_replies(client) == expected);
  CHECK(nodes[0].get("3-7") == "2x");

  // This client disconnects without reading.
  connect_redis(nodes[0]).send("INCR n\nINCR n\nINCR n\nINCR n\nINCR n\nINCR n\nINCR n\nINCR n\n");
  CHECK(eventually([&] { return nodes[1].get("n") == "8"; }));
}

TEST_CASE("scripts of several threads and nodes count exactly, and a node stops beside endless ones") {
  if (!DHT_HAS_LUA) return fmt::print("SKIPPED: dhtd is built without Lua\n");
  Nodes nodes = start_cluster(2, "n", {"--threads", "3", "--lua"});
  const std::string count = "EVAL \"return redis.call('set', KEYS[1], (redis.call('get', KEYS[1]) or 0) + 1)\" 1 ";
  std::vector<Socket> clients;
  for (std::size_t client = 0; client < 12; ++client) {
    std::string pipeline = fmt::format("MULTI\n{}own-{}\nEXEC\n", count, client);
    for (int i = 0; i < 20; ++i)
      pipeline += fmt::format("{0}hot\n{0}key-{1}\n", count, i);
    clients.emplace_back(connect_redis(nodes[client % 2])).send(pipeline);
  }
  for (Socket& client : clients)
    CHECK(all_replies(client).find('-') == std::string::npos);
  CHECK((nodes[0].get("hot") == "240" && nodes[1].get("key-7") == "12" && nodes[0].get("own-3") == "1"));

  Socket endless = connect_redis(nodes[1]);
  std::string transaction = "SET begun 1\nMULTI\n";  // EXEC begins when the write before it has ended
  for (int i = 0; i < 50; ++i)
    transaction += "EVAL \"while true do end\" 0\n";
  endless.send(transaction + "EXEC\n");
  REQUIRE(eventually([&] { return nodes[0].get("begun") == "1"; }));
  CHECK(nodes[1].terminate() == 0);
}

TEST_CASE("a Redis client may send a long pipeline before it reads, and holds up nobody") {
  TestNode node({.name = "one", .arguments = {"--threads", "1"}});
  Socket client = connect_redis(node);
  const std::string word = "$100000\r\n" + std::string(100'000, 'x') + "\r\n";
  for (int i = 0; i < 300; ++i)
    client.send("*2\r\n$4\r\nECHO\r\n" + word);
  Socket other = connect_redis(node);
  other.send("INCR a\n");
  CHECK(all_replies(other) == ":1\r\n");
  CHECK(all_replies(client).size() == 300 * word.size());
}

TEST_CASE("an idle Redis client stays connected, and one that stops inside a command does not") {
  TestNode node({.name = "one", .arguments = {"--idle-timeout", "1"}});
  Socket idle = connect_redis(node);
  for (const char* beginning : {"*1000000\r\n", "*1\r\n$100000000\r\n"}) {
    Socket slow = connect_redis(node);
    slow.send(beginning);
    CHECK(slow.receive().starts_with("-ERR Protocol error"));
  }
  idle.send("PING\n");
  CHECK(idle.receive() == "+PONG\r\n");
  CHECK(node.terminate() == 0);
}

}  // namespace
}  // namespace dht::integration
