// listener::Listener when the node ends: requests under way are answered, and connections are closed.
#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>
#include <doctest/doctest.h>

#include "support/served_table.h"

using namespace dhtd;
using namespace dhtd::testing;
using namespace std::chrono_literals;
using asio::ip::tcp;

namespace {

TEST_CASE("finishing answers the requests under way and closes all connections") {
  HeldServer server;
  Client idle(server);
  idle.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  REQUIRE(idle.receives("HTTP/1.1 200"));
  Client waiting(server);
  waiting.send("GET /db/a HTTP/1.1\r\nHost: a\r\n\r\n");
  REQUIRE(server.run_until([&] { return server.table.gets.size() == 1 && server.listener->connections() == 2; }));
  server.listener->finish();
  CHECK(idle.is_closed());
  CHECK(idle.clean);
  CHECK_FALSE(waiting.ended);
  CHECK_FALSE(server.listener->has_finished());
  server.table.answer(0, "value");
  CHECK(waiting.receives("value"));
  CHECK(waiting.is_closed());
  CHECK(server.run_until([&] { return server.listener->has_finished(); }));
  tcp::socket late(server.loop);
  std::error_code error;
  late.connect({asio::ip::make_address("127.0.0.1"), server.port}, error);
  CHECK(error == asio::error::connection_refused);
}

TEST_CASE("finishing closes a busy connection with its next answer, which says so") {
  Server server;
  Client client(server);
  client.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  REQUIRE(client.receives("HTTP/1.1 200"));
  CHECK_FALSE(contains(client.received, "Connection: close"));
  server.listener->finish();
  server.loop.poll();
  CHECK_FALSE(client.ended);
  client.received.clear();
  client.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  CHECK(client.receives("HTTP/1.1 200"));
  CHECK(contains(client.received, "Connection: close"));
  CHECK(client.is_closed());
  CHECK(client.clean);
}

TEST_CASE("when a listener finishes, clients that it has not accepted yet are still served") {
  Server server;
  std::vector<std::unique_ptr<Client<Server>>> clients;
  for (int i = 0; i < 200; ++i)
    clients.push_back(std::make_unique<Client<Server>>(server));
  server.listener->finish();
  server.loop.poll_one();  // runs start()
  server.loop.poll_one();  // runs finish()
  for (const auto& client : clients)
    client->send("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  for (const auto& client : clients) {
    CHECK(client->receives("HTTP/1.1 200"));
    CHECK(client->is_closed());
    CHECK(client->clean);
  }
  CHECK(server.run_until([&] { return server.listener->has_finished(); }));
}

TEST_CASE("a client that connects while the listener finishes is served or refused, never cut off") {
  Server server;
  std::atomic<int> served{0};
  std::atomic<int> refused{0};
  std::atomic<int> cut_off{0};
  constexpr int kClients = 4;
  const auto ask_until_refused = [&] {
    asio::io_context own_loop;
    for (;;) {
      tcp::socket socket(own_loop);
      std::error_code error;
      socket.connect({asio::ip::make_address("127.0.0.1"), server.port}, error);
      if (error) break;
      constexpr std::string_view kRequest = "GET / HTTP/1.0\r\nHost: a\r\n\r\n";
      asio::write(socket, asio::buffer(kRequest), error);
      std::string answer;
      if (!error) asio::read(socket, asio::dynamic_buffer(answer), error);
      ++(error == asio::error::eof && answer.starts_with("HTTP/1.1 200") ? served : cut_off);
    }
    ++refused;
  };
  std::vector<std::thread> clients;
  for (int i = 0; i < kClients; ++i)
    clients.emplace_back(ask_until_refused);
  CHECK(server.run_until([&] { return served > 100; }));
  server.listener->finish();
  CHECK(server.run_until([&] { return refused == kClients; }));
  for (std::thread& client : clients)
    client.join();
  CHECK(server.listener->has_finished());
  CHECK(cut_off == 0);
}

TEST_CASE("after stop_taking_requests() half a request is refused, and those under way are answered") {
  HeldServer server;
  Client half(server);
  half.send("PUT /db/k HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n");
  REQUIRE(half.receives("HTTP/1.1 100"));
  Client idle(server);
  idle.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  REQUIRE(idle.receives("HTTP/1.1 200"));
  Client waiting(server);
  waiting.send("GET /db/a HTTP/1.1\r\nHost: a\r\n\r\n");
  REQUIRE(server.run_until([&] { return server.table.gets.size() == 1; }));

  server.listener->stop_taking_requests();
  half.send("rest");
  CHECK(half.receives("this node is stopping"));
  CHECK(half.is_closed());
  CHECK(half.clean);
  CHECK(server.table.writes.empty());
  CHECK(idle.is_closed());
  CHECK(idle.clean);
  CHECK_FALSE(waiting.ended);
  server.table.answer(0, "value");
  CHECK(waiting.receives("value"));
  CHECK(waiting.is_closed());
  tcp::socket late(server.loop);
  std::error_code error;
  late.connect({asio::ip::make_address("127.0.0.1"), server.port}, error);
  CHECK(error == asio::error::connection_refused);
}

TEST_CASE("after stop_taking_requests() listings break off, and no further page is asked for") {
  for (const bool is_chunked : {true, false}) {
    for (const bool has_begun : {true, false}) {
      CAPTURE(is_chunked);
      CAPTURE(has_begun);
      HeldServer server;
      Client client(server);
      client.send(is_chunked ? "GET /db HTTP/1.1\r\nHost: a\r\n\r\n" : "GET /db HTTP/1.0\r\n\r\n");
      REQUIRE(server.run_until([&] { return server.table.lists.size() == 1; }));
      if (has_begun) {
        server.table.answer_page(kLongKey);
        REQUIRE(client.receives(kLongKey));
      }
      const auto pages_asked = server.table.lists.size();
      server.listener->stop_taking_requests();
      if (!has_begun) server.table.answer_page(kLongKey);
      CHECK(client.is_closed());
      CHECK(server.table.lists.size() == pages_asked);
      CHECK_FALSE(client.received.ends_with("\r\n0\r\n\r\n"));
      CHECK(client.clean == is_chunked);  // without chunks only a reset says that something is missing
    }
  }
}

TEST_CASE("after stop_taking_requests() no connection is handed over") {
  HeldServer server;
  Client peer(server);
  peer.send(
      "GET /db/a HTTP/1.1\r\nHost: a\r\n\r\n"
      "GET /dht/peer HTTP/1.1\r\nHost: dht\r\nConnection: Upgrade\r\nUpgrade: dht/1\r\n\r\n");
  REQUIRE(server.run_until([&] { return server.table.gets.size() == 1; }));
  server.listener->stop_taking_requests();
  server.table.answer(0, "value");
  CHECK(peer.receives("value"));
  CHECK(peer.is_closed());
  CHECK(server.adopted.empty());
}

TEST_CASE("write_last_answers() writes answers that were given after the loops had stopped") {
  HeldServer server;
  std::string answer;
  std::thread reader([&, port = server.port] {
    asio::io_context own_loop;
    tcp::socket socket(own_loop);
    socket.connect({asio::ip::make_address("127.0.0.1"), port});
    asio::write(socket, asio::buffer(std::string_view("GET /db/k HTTP/1.1\r\nHost: a\r\n\r\n")));
    std::error_code end;
    asio::read(socket, asio::dynamic_buffer(answer), end);
  });
  CHECK(server.run_until([&] { return server.table.gets.size() == 1; }));
  server.loop.stop();
  server.listener->stop_taking_requests();
  server.table.answer(0, "value");
  server.listener->write_last_answers(kLongEnough);
  CHECK(server.listener->connections() == 0);
  server.listener.reset();  // so that the reader ends in any case
  reader.join();
  CHECK(answer.ends_with("value"));
}

TEST_CASE("write_last_answers() gives up on a client that does not read its answer") {
  HeldServer server;
  Client silent(server);
  silent.send("GET /db/k HTTP/1.1\r\nHost: a\r\n\r\n");
  REQUIRE(server.run_until([&] { return server.table.gets.size() == 1; }));
  server.loop.stop();
  server.listener->stop_taking_requests();
  server.table.answer(0, std::string(16u * 1024 * 1024, 'v'));
  server.listener->write_last_answers(50ms);
  CHECK(server.listener->connections() == 1);
}

}  // namespace
