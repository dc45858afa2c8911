// bind_all: listens on one port, at every address of a host. Each event loop gets its own sockets.
//
// Thread rule: may be called from any thread. The call blocks while it resolves the name of the host.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

namespace dhtd::listener {

struct ListeningSockets {
  std::uint16_t port = 0;                                       ///< the port that all sockets use; never 0
  std::vector<asio::ip::tcp::endpoint> endpoints;               ///< the addresses that the sockets listen on
  std::vector<std::vector<asio::ip::tcp::acceptor>> acceptors;  ///< acceptors[i] are the listening sockets of loops[i]
  std::vector<std::string> warnings;                            ///< a sentence for each address that could not be bound

  /// True if an endpoint is 0.0.0.0 or ::, which other machines cannot connect to.
  bool has_wildcard() const noexcept;
};

/// A check of a port must not listen, because its close would reset the clients that have connected meanwhile.
enum class BindMode : std::uint8_t { listen, check };

/// Listens on `port` at each address of `host`. Port 0 means any free port. An address that cannot be bound adds a
/// warning, for example an IPv6 address on a machine without IPv6. But a port that is in use at one address is an
/// error: with SO_REUSEPORT two servers could share the port, and each server would get half of the connections. Throws
/// std::system_error, with a message.
ListeningSockets bind_all(const std::string& host, std::uint16_t port, const std::vector<asio::io_context*>& loops,
                          BindMode mode = BindMode::listen);

}  // namespace dhtd::listener
