// Served: a table behind a Listener, on real sockets over loopback. Client: a client of such a server. The loop runs
// in the test's own thread, without sleeps, until the expected event has happened.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

#include <dht/testing/fake_table.h>

#include "http/http_protocol.h"
#include "listener/bind.h"
#include "listener/listener.h"
#include "net/own_loop.h"
#include "routes/http_router.h"
#include "support/held_table.h"
#include "support/server_double.h"

namespace dhtd::testing {

inline constexpr std::chrono::seconds kLongEnough{60};

struct ServedOptions : listener::ListenerOptions {
  http::Limits limits;
  SharedOptions shared;
};

enum class Workers : std::uint8_t { one, two };

/// A router over `Table`, behind a Listener on a free port of 127.0.0.1.
template <typename Table>
struct Served {
  explicit Served(ServedOptions options = {}, Workers workers = Workers::one) : shared(table, options.shared) {
    std::vector<asio::io_context*> loops{&loop};
    if (workers == Workers::two) loops.push_back(&second_loop);
    auto bound = listener::bind_all("127.0.0.1", 0, loops);
    port = bound.port;
    limits = options.limits;
    options.log = [this](dht::LogLevel, std::string_view line) { lines.emplace_back(line); };
    std::vector<listener::ListenerPort> ports;
    ports.push_back(
        {std::move(bound), {[this] { return std::make_unique<http::HttpProtocol>(router, limits, requests); }}});
    listener =
        std::make_unique<listener::Listener>(loops, std::move(ports), options, shared.control, activity,
                                             [this](asio::ip::tcp::socket socket, std::string_view leftover, auto) {
                                               adopted.emplace_back(std::move(socket), leftover);
                                             });
    listener->start();
  }
  Served(const Served&) = delete;
  Served& operator=(const Served&) = delete;

  /// Runs the loop until `done` returns true. Returns false if that takes too long.
  template <typename Done>
  bool run_until(Done done) {
    const auto limit = std::chrono::steady_clock::now() + kLongEnough;
    while (!done()) {
      if (std::chrono::steady_clock::now() > limit) return false;
      second_loop.poll();
      loop.run_one_for(second_loop.stopped() ? std::chrono::milliseconds(20) : std::chrono::milliseconds(1));
    }
    return true;
  }

  activity::Activity activity{{.now = [] { return dht::Instant{}; }, .wall_ms = [] { return std::int64_t{0}; }}};
  dht::net::OwnLoop loop;
  dht::net::OwnLoop second_loop;
  std::unique_ptr<dhtd::listener::Listener> listener;  // outlives the table, which may still answer
  std::uint16_t port = 0;
  http::Limits limits;
  SharedServiceState state{ServiceState::serving};
  Table table;
  FakeAdmin admin;
  SharedParts shared;
  metrics::RequestMetrics requests{"http", http_operation_labels(), {.now = [] { return dht::Instant{}; }}};
  HttpRouter router{{admin, limits, state, shared.audit, shared.reporter, no_metrics, http::AllowedHosts("a")}};
  std::vector<std::string> lines;
  std::vector<std::pair<asio::ip::tcp::socket, std::string>> adopted;
};

/// A client on the same loop.
template <typename Server>
class Client {
 public:
  explicit Client(Server& server) : server_(server), socket_(server.loop) {
    socket_.connect({asio::ip::make_address("127.0.0.1"), server.port});
    socket_.non_blocking(true);
  }

  void send(std::string_view bytes) {
    while (!bytes.empty()) {
      std::error_code error;
      const auto sent = socket_.write_some(asio::buffer(bytes.data(), bytes.size()), error);
      bytes.remove_prefix(sent);
      if (error == asio::error::would_block) {
        server_.loop.run_one_for(std::chrono::milliseconds(5));
      } else if (error) {
        return;
      }
    }
  }
  /// Reads the bytes that have arrived.
  void poll() {
    char buffer[16384];
    for (;;) {
      std::error_code error;
      const auto bytes = socket_.read_some(asio::buffer(buffer), error);
      if (error == asio::error::would_block) return;
      if (error) {
        ended = true;
        clean = error == asio::error::eof;
        return;
      }
      received.append(buffer, bytes);
    }
  }
  bool receives(std::string_view text) {
    return server_.run_until([&] {
      poll();
      return received.find(text) != std::string::npos || ended;
    }) && received.find(text) != std::string::npos;
  }
  bool is_closed() {
    return server_.run_until([&] {
      poll();
      return ended;
    });
  }
  asio::ip::tcp::socket& socket() { return socket_; }

  std::string received;
  bool ended = false;
  bool clean = false;  ///< the connection ended in order, and not with a reset

 private:
  Server& server_;
  asio::ip::tcp::socket socket_;
};

using Server = Served<dht::testing::FakeTable>;
using HeldServer = Served<HeldTable>;

}  // namespace dhtd::testing
