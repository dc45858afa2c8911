// TcpWorld: TCP transports over loopback, on one io_context that the test runs.
#pragma once

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

#include <dht/asio.h>

#include "net/own_loop.h"
#include "transport_contract.h"

namespace dht::testing {

template <typename Loop>
class TcpWorldOn final : public TransportWorld {
 public:
  Endpoint make_transport() override {
    auto transport = make_tcp_transport({&loop}, options());
    const Address address = *transport->listening();
    return {std::move(transport), address};
  }
  Address unused_address() override {
    // The port is bound, so that no other process gets it, but nothing listens on it.
    reserved_.emplace_back(loop, asio::ip::tcp::v4());
    reserved_.back().bind({asio::ip::address_v4::loopback(), 0});
    return {"127.0.0.1", reserved_.back().local_endpoint().port()};
  }
  /// Only idle time counts towards the limit, so slow work never ends the wait. The idle time adds up, because periodic
  /// timers run even if nothing else happens.
  bool run_until(const std::function<bool()>& done) override {
    using Clock = std::chrono::steady_clock;
    constexpr Clock::duration kMaxIdleTime = std::chrono::seconds(10);
    constexpr Clock::duration kSlice = std::chrono::milliseconds(10);
    Clock::duration idle_time{};
    while (!done()) {
      if (idle_time > kMaxIdleTime) return false;
      loop.restart();
      if (loop.poll_one() != 0) continue;
      const auto began = Clock::now();
      loop.run_one_for(kSlice);
      idle_time += std::min(Clock::now() - began, kSlice);  // any excess is a slow handler, or a busy machine
    }
    return true;
  }

  TcpTransportOptions options() {
    return {.listen = Address{"localhost", 0},
            .max_queue_bytes = kMaxQueueBytes,
            .backoff_min = backoff,
            .backoff_max = 2 * backoff,
            .security = security,
            .secret_check_interval = std::chrono::milliseconds(10),
            .max_unauthenticated = 32,
            .log = [this](LogLevel level, std::string_view line) {
              if (level >= LogLevel::warning) log.emplace_back(line);
            }};
  }

  PeerSecurity security;                  ///< of the next transports
  std::chrono::milliseconds backoff{50};  ///< the same
  Loop loop;
  std::vector<std::string> log;  ///< warnings and errors

 private:
  std::vector<asio::ip::tcp::socket> reserved_;
};

using TcpWorld = TcpWorldOn<net::OwnLoop>;

}  // namespace dht::testing
