#include "net/peer_listener.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <system_error>
#include <utility>

#include <asio/ip/v6_only.hpp>
#include <fmt/format.h>

#include "base/assert.h"
#include "net/descriptors.h"

namespace dht::net {
namespace {

using asio::ip::tcp;

constexpr int kAttemptsAtFreePort = 20;
constexpr std::chrono::milliseconds kPauseAfterFailure{100};

std::vector<tcp::endpoint> resolve(asio::io_context& loop, const Address& address) {
  std::error_code error;
  tcp::resolver resolver(loop);
  const auto found = resolver.resolve(address.host, std::to_string(address.port),
                                      tcp::resolver::passive | tcp::resolver::numeric_service, error);
  if (error) throw std::system_error(error, fmt::format("cannot find the addresses of \"{}\"", address.host));
  std::vector<tcp::endpoint> endpoints;
  for (const auto& entry : found) {
    if (std::find(endpoints.begin(), endpoints.end(), entry.endpoint()) == endpoints.end()) {
      endpoints.push_back(entry.endpoint());
    }
  }
  return endpoints;
}

/// True if this machine does not have the address, for example because the machine has no IPv6.
bool is_absent_here(std::error_code error) {
  return error == std::errc::address_not_available || error == std::errc::address_family_not_supported;
}

}  // namespace

PeerListener::PeerListener(std::shared_ptr<TransportContext> context, std::vector<asio::io_context*> loops,
                           const Address& address)
    : context_(std::move(context)), loops_(std::move(loops)), address_(address) {
  bind_all(resolve(*loops_.front(), address));
}

void PeerListener::bind_all(const std::vector<tcp::endpoint>& endpoints) {
  const std::uint16_t wanted_port = address_.port;
  for (int attempt = 1;; ++attempt) {
    std::error_code error;
    std::error_code absent;
    for (tcp::endpoint endpoint : endpoints) {
      endpoint.port(address_.port);
      bind(endpoint, error);
      if (!error) continue;
      if (!is_absent_here(error)) break;
      absent = std::exchange(error, {});
    }
    if (!error && doors_.empty()) error = absent;
    if (!error) return;
    // The chosen port may be free on one address and taken on the next. Then try another port.
    const bool may_retry = wanted_port == 0 && error == std::errc::address_in_use && attempt < kAttemptsAtFreePort;
    if (!may_retry) throw std::system_error(error, fmt::format("cannot listen on {}", to_string(address_)));
    doors_.clear();
    address_.port = wanted_port;
  }
}

void PeerListener::bind(tcp::endpoint endpoint, std::error_code& error) {
  auto door =
      std::make_unique<BoundAddress>(BoundAddress{tcp::acceptor(*loops_.front()), asio::steady_timer(*loops_.front())});
  tcp::acceptor& acceptor = door->acceptor;
  open_socket(acceptor, endpoint.protocol(), error);
  if (!error) acceptor.non_blocking(true, error);
  if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error && endpoint.protocol() == tcp::v6()) acceptor.set_option(asio::ip::v6_only(true), error);
  if (!error) acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(asio::socket_base::max_listen_connections, error);
  if (error) {
    // An error of Asio's own category cannot be compared with std::errc, so change the category.
    error = {error.value(), std::system_category()};
    return;
  }
  address_.port = acceptor.local_endpoint().port();
  doors_.push_back(std::move(door));
}

void PeerListener::start(Handler handler) {
  std::lock_guard lock(mutex_);
  DHT_ASSERT(!handler_);
  handler_ = std::move(handler);
  for (auto& door : doors_)
    accept(*door);
}

void PeerListener::stop() {
  std::lock_guard lock(mutex_);
  stopped_ = true;
  for (auto& door : doors_) {
    close_socket(door->acceptor);
    door->pause.cancel();
  }
}

/// Call this under the mutex.
void PeerListener::accept(BoundAddress& door) {
  door.acceptor.async_wait(tcp::acceptor::wait_read, [this, self = shared_from_this(), &door](std::error_code error) {
    std::unique_lock lock(mutex_);
    if (stopped_) return;
    tcp::socket socket(*loops_[next_loop_++ % loops_.size()]);
    if (!error) {
      const tcp protocol = door.acceptor.local_endpoint(error).protocol();
      take_descriptor(socket, protocol, accept_descriptor(door.acceptor.native_handle()), error);
    }
    const bool is_peer_gone = error == asio::error::would_block || error == asio::error::connection_aborted;
    if (error) return is_peer_gone ? accept(door) : accept_failed(door, error);
    door.failing = false;
    accept(door);
    lock.unlock();
    handler_(std::move(socket));
  });
}

/// Tries to accept again after a pause. The usual cause is that no file descriptor is free. Until then, new connections
/// wait in the kernel.
void PeerListener::accept_failed(BoundAddress& door, std::error_code error) {
  if (!std::exchange(door.failing, true)) {
    context_->log(LogLevel::error, fmt::format("cannot accept peer connections on {} at the moment: {}",
                                               to_string(address_), error.message()));
  }
  door.pause.expires_after(kPauseAfterFailure);
  door.pause.async_wait([this, self = shared_from_this(), &door](std::error_code) {
    std::lock_guard pause_over(mutex_);
    if (!stopped_) accept(door);
  });
}

}  // namespace dht::net
