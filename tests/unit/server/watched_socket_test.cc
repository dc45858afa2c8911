// WatchedSocket on loopback. The loop runs in the test's own thread until the expected event has happened.
#include "net/watched_socket.h"

#include <array>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <asio/buffer.hpp>
#include <asio/error.hpp>
#include <asio/ip/v6_only.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>
#include <doctest/doctest.h>

#include <dht/asio.h>

#include "listener/socket_handle.h"
#include "net/own_loop.h"

namespace dhtd::listener {
namespace {

using asio::ip::tcp;
using dht::net::WatchedSocket;
using namespace std::chrono_literals;

/// A watched socket, its peer, and the number of times that the handler was called.
struct Watched {
  Watched() {
    tcp::acceptor acceptor(loop, {asio::ip::address_v4::loopback(), 0});
    peer.connect(acceptor.local_endpoint());
    socket =
        std::make_unique<WatchedSocket>(*dht::net::Poller::of(loop), SocketHandle::accept(acceptor, error).release());
    REQUIRE_FALSE(error);
  }
  Watched(const Watched&) = delete;
  Watched& operator=(const Watched&) = delete;
  ~Watched() { socket = nullptr; }

  void watch() {
    REQUIRE_FALSE(socket->watch([this, alive = handler_alive] { ++told; }));
  }
  void send(std::string_view bytes) { asio::write(peer, asio::buffer(bytes)); }
  /// Reads until nothing is left.
  std::string read_all() {
    std::string all;
    std::array<char, 1000> buffer;
    for (;;) {
      const std::size_t count = socket->read_some(buffer, error);
      if (error) return all;
      all.append(buffer.data(), count);
    }
  }
  template <typename Done>
  bool run_until(Done done) {
    const auto limit = std::chrono::steady_clock::now() + 10s;
    while (!done()) {
      if (std::chrono::steady_clock::now() > limit) return false;
      loop.run_one_for(20ms);
    }
    return true;
  }
  void run_what_is_there() {
    loop.restart();
    loop.poll();
  }

  dht::net::OwnLoop loop;
  tcp::socket peer{loop};
  std::unique_ptr<WatchedSocket> socket;
  std::shared_ptr<int> handler_alive = std::make_shared<int>();
  std::error_code error;
  int told = 0;
};

bool is_dropped(const Watched& watched) { return watched.handler_alive.use_count() == 1; }

TEST_CASE("the handler of a watched socket is called whenever bytes arrive") {
  Watched watched;
  watched.watch();
  for (int round = 1; round <= 3; ++round) {
    watched.send("hello");
    REQUIRE(watched.run_until([&] { return watched.told == round; }));
    CHECK(watched.read_all() == "hello");
    CHECK(watched.error == asio::error::would_block);
  }
}

TEST_CASE("the handler is called for bytes that came before the watch, and only once for the same bytes") {
  Watched watched;
  watched.send("early");
  watched.watch();
  REQUIRE(watched.run_until([&] { return watched.told == 1; }));
  watched.run_what_is_there();
  CHECK(watched.told == 1);
  CHECK(watched.read_all() == "early");
}

TEST_CASE("the handler is called at the end of the connection, and a read tells which end it is") {
  Watched watched;
  watched.watch();
  SUBCASE("the peer sends no more") {
    watched.peer.shutdown(tcp::socket::shutdown_send);
    REQUIRE(watched.run_until([&] { return watched.told > 0; }));
    CHECK(watched.read_all().empty());
    CHECK(watched.error == asio::error::eof);
  }
  SUBCASE("the peer resets the connection") {
    watched.peer.set_option(asio::socket_base::linger(true, 0));
    watched.peer.close();
    REQUIRE(watched.run_until([&] { return watched.told > 0; }));
    CHECK(watched.read_all().empty());
    CHECK(watched.error == asio::error::connection_reset);
  }
}

TEST_CASE("the handler of a write that found no room is called when there is room, once") {
  Watched watched;
  watched.watch();
  const std::string bytes(100'000, 'x');
  for (int round = 1; round <= 2; ++round) {
    std::size_t written = 0;
    do {
      written += watched.socket->write_some(bytes, watched.error);
    } while (!watched.error);
    REQUIRE(watched.error == asio::error::would_block);
    int has_room = 0;
    watched.socket->wait_writable([&] { ++has_room; });
    watched.run_what_is_there();
    CHECK(has_room == 0);
    std::string taken(written, ' ');
    asio::read(watched.peer, asio::buffer(taken));
    REQUIRE(watched.run_until([&] { return has_room == 1; }));
    watched.run_what_is_there();
    CHECK(has_room == 1);
  }
}

TEST_CASE("a closed socket does not call its handler, and destroys it") {
  Watched watched;
  watched.watch();
  watched.send("too late");
  SUBCASE("while the loop runs on") {
    watched.socket->close();
    watched.run_what_is_there();
    CHECK(is_dropped(watched));
  }
  SUBCASE("by its own handler") {
    Watched other;
    REQUIRE_FALSE(other.socket->watch([&, alive = other.handler_alive] {
      ++other.told;
      other.socket->close();
      CHECK_FALSE(is_dropped(other));  // a handler that runs is not destroyed
    }));
    other.send("last");
    REQUIRE(other.run_until([&] { return other.told == 1; }));
    other.run_what_is_there();
    CHECK(other.told == 1);
    CHECK(is_dropped(other));
  }
  SUBCASE("while a write waits for room") {
    const std::string bytes(100'000, 'x');
    do {
      watched.socket->write_some(bytes, watched.error);
    } while (!watched.error);
    watched.socket->wait_writable([&, alive = watched.handler_alive] { ++watched.told; });
    watched.socket->close();
    watched.run_what_is_there();
    CHECK(is_dropped(watched));
  }
  CHECK(watched.told == 0);
}

TEST_CASE("the handler of a closed socket is destroyed even if the loop never runs again") {
  const auto alive = std::make_shared<int>();
  {
    Watched watched;
    REQUIRE_FALSE(watched.socket->watch([alive] {}));
    watched.socket->close();
  }
  CHECK(alive.use_count() == 1);
}

TEST_CASE("a released socket is an ordinary one, and still has the bytes that were not read") {
  Watched watched;
  watched.watch();
  watched.send("for the next owner");
  tcp::socket released = watched.socket->release(watched.loop.get_executor());
  std::string taken(18, ' ');
  asio::read(released, asio::buffer(taken));
  CHECK(taken == "for the next owner");
  watched.run_what_is_there();
  CHECK(watched.told == 0);
  CHECK(is_dropped(watched));
}

TEST_CASE("an accepted socket knows the address of a client that has reset the connection") {
  asio::io_context loop;
  tcp::acceptor acceptor(loop, {asio::ip::address_v4::loopback(), 0});
  tcp::socket client(loop, {asio::ip::make_address("127.0.0.7"), 0});
  client.connect(acceptor.local_endpoint());
  client.set_option(tcp::socket::linger(true, 0));
  client.close();
  std::error_code error;
  CHECK(SocketHandle::accept(acceptor, error).remote().address().to_string() == "127.0.0.7");
}

TEST_CASE("an IPv6 socket recognizes loopback for clients of both families") {
  asio::io_context loop;
  tcp::acceptor acceptor(loop);
  std::error_code error;
  acceptor.open(tcp::v6(), error);
  if (!error) acceptor.set_option(asio::ip::v6_only(false), error);
  if (!error) acceptor.bind({asio::ip::address_v6::any(), 0}, error);
  if (error) {
    MESSAGE("SKIPPED: this machine has no IPv6");
    return;
  }
  acceptor.listen();
  tcp::socket client(loop);
  client.connect({asio::ip::address_v4::loopback(), acceptor.local_endpoint().port()});
  const SocketHandle socket = SocketHandle::accept(acceptor, error);
  REQUIRE_FALSE(error);
  CHECK(socket.remote().address().to_string() == "::ffff:127.0.0.1");
  CHECK(dht::is_loopback(socket.remote().address()));
}

}  // namespace
}  // namespace dhtd::listener
