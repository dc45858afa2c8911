// listener::Listener with more clients than connections: who is served, who is closed, who is refused.
#include <chrono>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include <asio/ip/tcp.hpp>
#include <doctest/doctest.h>

#include "support/served_table.h"

using namespace dhtd;
using namespace dhtd::testing;
using namespace std::chrono_literals;
using asio::ip::tcp;

namespace {

constexpr std::string_view kGetHealth = "GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n";
constexpr std::string_view kGetRoot = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";

/// A server whose only place for clients is taken by a client that waits for its answer.
struct FullServer {
  explicit FullServer(std::size_t spare_connections = ServedOptions().spare_connections)
      : server(options(spare_connections)), busy(server) {
    busy.send("GET /db/k HTTP/1.1\r\nHost: a\r\n\r\n");
    REQUIRE(server.run_until([this] { return server.table.gets.size() == 1; }));
  }
  static ServedOptions options(std::size_t spare_connections) {
    ServedOptions options;
    options.max_connections = 1;
    options.spare_connections = spare_connections;
    return options;
  }

  HeldServer server;
  Client<HeldServer> busy;
};

TEST_CASE("clients over the limit are refused with 503 if all others are busy, and the log says so once") {
  FullServer full;
  HeldServer& server = full.server;
  for (int i = 0; i < 3; ++i) {
    Client refused(server);
    refused.send(kGetRoot);
    CHECK(refused.receives("HTTP/1.1 503"));
    CHECK(refused.receives("Retry-After: 1\r\n"));
    CHECK(refused.is_closed());
    CHECK(refused.clean);
  }
  CHECK(server.lines.size() == 1);
  server.table.answer(0, "value");
  CHECK(full.busy.receives("value"));
}

TEST_CASE("operators and other members are served while all clients' places are taken") {
  FullServer full(2);
  HeldServer& server = full.server;
  std::vector<std::unique_ptr<Client<HeldServer>>> silent;  // more than there are spare connections
  for (int i = 0; i < 5; ++i)
    silent.push_back(std::make_unique<Client<HeldServer>>(server));
  Client operators(server);
  for (int i = 0; i < 2; ++i) {
    operators.send(kGetHealth);
    CHECK(operators.receives("alive"));
    operators.received.clear();
  }
  Client member(server);
  member.send("GET /dht/peer HTTP/1.1\r\nHost: dht\r\nConnection: Upgrade\r\nUpgrade: dht/1\r\n\r\n");
  CHECK(server.run_until([&] { return !server.adopted.empty(); }));
  operators.send(kGetRoot);
  CHECK(operators.receives("HTTP/1.1 503"));
}

TEST_CASE("clients that are slow with their first request take no place from operators") {
  FullServer full(2);
  HeldServer& server = full.server;
  std::vector<std::unique_ptr<Client<HeldServer>>> slow;
  for (int i = 0; i < 5; ++i) {
    slow.push_back(std::make_unique<Client<HeldServer>>(server));
    slow.back()->send("GET /db/");
  }
  Client writer(server);
  writer.send("PUT /db/k HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\n12");
  CHECK(writer.receives("HTTP/1.1 503"));
  Client operators(server);
  operators.send(kGetHealth);
  CHECK(operators.receives("alive"));
}

TEST_CASE("at the limit the longest idle client is closed for a new one") {
  ServedOptions options;
  options.max_connections = 3;
  options.timeouts.header = 40ms;
  Server server(options);
  std::vector<std::unique_ptr<Client<Server>>> clients;
  const auto ask = [&](std::size_t i) {
    clients[i]->received.clear();
    clients[i]->send(kGetRoot);
    return clients[i]->receives("HTTP/1.1 200");
  };
  /// A request that never arrives in whole times out only after the server has looked at all connections.
  const auto await_sweep = [&] {
    Client slow(server);
    slow.send("GET / HT");
    REQUIRE(slow.receives("HTTP/1.1 408"));
  };
  for (std::size_t i = 0; i < 3; ++i) {
    clients.push_back(std::make_unique<Client<Server>>(server));
    REQUIRE(ask(i));
    await_sweep();
  }
  REQUIRE(ask(0));
  await_sweep();
  clients.push_back(std::make_unique<Client<Server>>(server));
  REQUIRE(ask(3));
  CHECK(clients[1]->is_closed());
  CHECK(ask(0));
  CHECK(ask(2));
}

TEST_CASE("if the only idle client is at another worker, a new client succeeds at its second attempt at the latest") {
  ServedOptions options;
  options.max_connections = 1;
  Server server(options, Workers::two);
  std::vector<tcp::socket> idle_clients;
  int at_once = 0;
  for (int i = 0; i < 30; ++i) {
    for (const bool is_first_attempt : {true, false}) {
      Client client(server);
      client.send(kGetRoot);
      REQUIRE(client.receives("\r\n\r\n"));
      if (contains(client.received, "HTTP/1.1 200")) {
        at_once += is_first_attempt;
        idle_clients.push_back(std::move(client.socket()));
        break;
      }
      REQUIRE(is_first_attempt);
      client.socket().close();
      // The other worker closes the idle client.
      REQUIRE(server.run_until([&] { return server.listener->connections() == 0; }));
    }
  }
  CHECK(at_once > 0);
}

}  // namespace
