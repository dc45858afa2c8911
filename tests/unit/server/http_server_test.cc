// listener::Listener on real sockets over loopback.
#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <thread>

#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>
#include <asio/write.hpp>
#include <doctest/doctest.h>
#include <fmt/format.h>
#include <sys/socket.h>

#include "listener/listener.h"
#include "support/served_table.h"

using namespace dhtd;
using namespace dhtd::testing;
using namespace std::chrono_literals;
using asio::ip::tcp;

namespace {

TEST_CASE("a client puts and gets over a socket") {
  Server server;
  Client client(server);
  client.send("PUT /db/k HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhelloGET /db/k HTTP/1.1\r\nHost: a\r\n\r\n");
  CHECK(client.receives("Content-Length: 5\r\n\r\nhello"));
  CHECK_FALSE(client.ended);
}

TEST_CASE("large values and deep pipelines get through, both ways") {
  Server server;
  Client client(server);
  const std::string value(1024 * 1024, 'v');
  client.send("PUT /db/k HTTP/1.1\r\nHost: a\r\nContent-Length: " + std::to_string(value.size()) + "\r\n\r\n" + value);
  REQUIRE(client.receives("\r\n\r\n"));
  client.received.clear();
  std::string requests;
  for (int i = 0; i < 20; ++i)
    requests += "GET /db/k HTTP/1.1\r\nHost: a\r\n\r\n";
  client.send(requests + "GET /db/k HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
  CHECK(client.is_closed());
  CHECK(client.clean);
  CHECK(client.received.size() > 21 * value.size());
  CHECK(client.received.size() < 21 * (value.size() + 300));
}

TEST_CASE("after an error the client gets the answer and an orderly end, even if input is unread") {
  ServedOptions options;
  options.limits.max_value_bytes = 1000;
  Server server(options);
  Client client(server);
  client.send("PUT /db/k HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000\r\n\r\n" + std::string(500'000, 'x'));
  REQUIRE(client.receives("HTTP/1.1 413"));
  CHECK(client.is_closed());
  CHECK(client.clean);
}

TEST_CASE("a request that the client cuts off gets an error, and other clients are still served") {
  Server server;
  Client broken(server);
  Client other(server);
  broken.send("PUT /db/k HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\nshort");
  broken.socket().shutdown(tcp::socket::shutdown_send);
  CHECK(broken.receives("HTTP/1.1 400"));
  CHECK(broken.is_closed());
  other.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  CHECK(other.receives("HTTP/1.1 200"));
}

TEST_CASE("a client that closes its sending side right after a request is answered, and its connection ends") {
  ServedOptions options;
  options.timeouts.linger = 40ms;  // so that connections are checked every 10 ms
  Server server(options);
  Client client(server);
  int earlier = 0;
  SUBCASE("its first one") { earlier = 0; }
  SUBCASE("after many") { earlier = 100; }
  for (int request = 0; request < earlier; ++request) {
    client.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    REQUIRE(client.receives("HTTP/1.1 200"));
    client.received.clear();
  }
  client.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  client.socket().shutdown(tcp::socket::shutdown_send);
  CHECK(client.receives("HTTP/1.1 200"));
  CHECK(client.is_closed());
  CHECK(client.clean);
}

TEST_CASE("answers given by other threads arrive in the order of the requests") {
  HeldServer server;
  Client client(server);
  client.send(
      "GET /db/a HTTP/1.1\r\nHost: a\r\n\r\nGET /db/b HTTP/1.1\r\nHost: a\r\n\r\nGET /db/c HTTP/1.1\r\nHost: "
      "a\r\n\r\n");
  REQUIRE(server.run_until([&] { return server.table.gets.size() == 3; }));
  std::thread([&] {
    for (const std::size_t index : {2u, 0u, 1u})
      server.table.answer(index, "<" + server.table.gets[index].key + ">");
  }).join();
  CHECK(client.receives("<c>"));
  CHECK(client.received.find("<a>") < client.received.find("<b>"));
  CHECK(client.received.find("<b>") < client.received.find("<c>"));
}

TEST_CASE("a client that disconnects before its answer does not disturb others") {
  HeldServer server;
  {
    Client gone(server);
    gone.send("GET /db/a HTTP/1.1\r\nHost: a\r\n\r\n");
    REQUIRE(server.run_until([&] { return server.table.gets.size() == 1; }));
    gone.socket().set_option(asio::socket_base::linger(true, 0));
    gone.socket().close();  // a reset, and not only the end of its sending side
  }
  REQUIRE(server.run_until([&] { return server.listener->connections() == 0; }));
  server.table.answer(0, "late");
  Client other(server);
  other.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  CHECK(other.receives("HTTP/1.1 200"));
}

TEST_CASE("a peer's connection is handed over with the bytes that follow its request") {
  Server server;
  Client peer(server);
  peer.send("GET /dht/peer HTTP/1.1\r\nHost: dht\r\nConnection: Upgrade\r\nUpgrade: dht/1\r\n\r\nframe");
  REQUIRE(server.run_until([&] { return !server.adopted.empty(); }));
  auto& [socket, leftover] = server.adopted.front();
  tcp::no_delay sends_at_once;  // because answers are often written in small pieces
  socket.get_option(sends_at_once);
  CHECK(sends_at_once.value());
  while (leftover.size() < 5) {
    char buffer[5];
    leftover.append(buffer, socket.read_some(asio::buffer(buffer)));
  }
  CHECK(leftover == "frame");
  CHECK(server.listener->connections() == 0);
  asio::write(socket, asio::buffer("hello peer", 10));
  CHECK(peer.receives("hello peer"));
  CHECK(peer.received == "hello peer");
}

TEST_CASE("slow and silent clients are closed after their time-outs") {
  ServedOptions options;
  options.timeouts.header = 40ms;
  options.timeouts.idle = 80ms;
  options.timeouts.linger = 40ms;
  Server server(options);
  Client slow(server);
  Client silent(server);
  Client stuck(server);
  slow.send("GET / HT");
  stuck.send("PUT /db/k HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nabc");
  CHECK(slow.receives("HTTP/1.1 408"));
  CHECK(stuck.receives("HTTP/1.1 408"));
  CHECK(silent.is_closed());
  CHECK(silent.received.empty());
  CHECK(server.run_until([&] { return server.listener->connections() == 0; }));
}

TEST_CASE("a connection whose client reads nothing is closed") {
  ServedOptions options;
  options.timeouts.header = options.timeouts.idle = options.timeouts.linger = 80ms;
  Server server(options);
  server.table.put("k", std::string(1024 * 1024, 'v'));
  Client client(server);
  std::string requests;
  for (int i = 0; i < 100; ++i)
    requests += "GET /db/k HTTP/1.1\r\nHost: a\r\n\r\n";
  client.send(requests);
  REQUIRE(server.run_until([&] { return server.listener->connections() == 1; }));
  CHECK(server.run_until([&] { return server.listener->connections() == 0; }));
}

TEST_CASE("bytes that arrive while earlier ones wait are taken after them, whatever the loop does first") {
  ServedOptions options;
  options.limits.max_in_flight = 1;
  // The answer that lets the second request go on is given `turns` turns of the loop after the third request was sent.
  // One of these turns is between the event that the socket is readable and the round that reads it.
  for (int turns = 0; turns < 6; ++turns) {
    HeldServer server(options);
    Client client(server);
    const auto get = [](std::string_view key) { return fmt::format("GET /db/{} HTTP/1.1\r\nHost: a\r\n\r\n", key); };
    client.send(get("first") + get("second"));
    REQUIRE(server.run_until([&] { return server.table.gets.size() == 1; }));
    server.loop.poll();
    client.send(get("third"));
    bool is_answered = false;
    std::function<void(int)> answer_after = [&](int left) {
      if (left > 0) return asio::post(server.loop, [&, left] { answer_after(left - 1); });
      server.table.answer(0, "1");
      is_answered = true;
    };
    asio::post(server.loop, [&] { answer_after(turns); });
    REQUIRE(server.run_until([&] { return is_answered && server.table.gets.size() == 2; }));
    CHECK(server.table.gets[1].key == "second");
    server.table.answer(1, "2");
    REQUIRE(server.run_until([&] { return server.table.gets.size() == 3; }));
    CHECK(server.table.gets[2].key == "third");
  }
}

TEST_CASE("malformed requests are answered, and the log says once why they are malformed and who sent them") {
  Server server;
  for (int i = 0; i < 3; ++i) {
    Client client(server);
    client.send("GET / HTTP/1.1\r\nno colon\r\n\r\n");
    CHECK(client.receives("HTTP/1.1 400"));
    CHECK(client.is_closed());
  }
  REQUIRE(server.lines.size() == 1);
  CHECK(contains(server.lines[0], "127.0.0.1: A header field is malformed."));
}

TEST_CASE("other clients are served while a long answer is being sent") {
  Server server;
  for (int i = 0; i < 20; ++i)
    server.table.put(std::to_string(i), std::string(100'000, 'x'));
  Client long_reader(server);
  Client other(server);
  long_reader.send("GET /kv?values HTTP/1.1\r\nHost: a\r\n\r\n");
  other.send("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  CHECK(other.receives("HTTP/1.1 200"));
  long_reader.poll();
  CHECK(long_reader.received.size() < 1'000'000);
  CHECK(long_reader.receives("{\"next\":null}"));
}

TEST_CASE("a wait ends when its client disconnects") {
  Server server;
  Client client(server);
  client.send("GET /kv/k?wait=3600 HTTP/1.1\r\nHost: a\r\nIf-None-Match: \"0\"\r\n\r\n");
  client.socket().shutdown(tcp::socket::shutdown_send);
  CHECK(client.receives("HTTP/1.1 304"));
  CHECK(client.is_closed());
}

TEST_CASE("a listing is sent completely") {
  Server server;
  for (int i = 0; i < 5000; ++i)
    server.table.put("key-" + std::to_string(i), "");
  Client client(server);
  client.send("GET /db HTTP/1.0\r\n\r\n");
  CHECK(client.is_closed());
  CHECK(client.clean);
  CHECK(std::ranges::count(body_of(client.received), '\n') == 5000);
}

TEST_CASE("a listing that breaks off resets the connection of an HTTP/1.0 client, which has no other sign") {
  HeldServer server;
  Client client(server);
  client.send("GET /db HTTP/1.0\r\n\r\n");
  REQUIRE(server.run_until([&] { return server.table.lists.size() == 1; }));
  server.table.answer_page(kLongKey);
  REQUIRE(client.receives(kLongKey));
  server.table.fail_page();
  CHECK(client.is_closed());
  CHECK_FALSE(client.clean);
}

TEST_CASE("a request from this machine must use a known name of the node") {
  Server server;
  Client client(server);
  client.send("GET /db/key HTTP/1.1\r\nHost: evil.example\r\n\r\n");
  CHECK(client.receives("unknown_host"));
}

}  // namespace
