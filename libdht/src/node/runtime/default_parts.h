// DefaultParts: creates those parts of a node that the program did not inject, for example the transport.
//
// Thread rule: one owner.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include <dht/asio.h>
#include <dht/node.h>

#include "net/own_threads.h"

namespace dht::node {

class DefaultParts {
 public:
  /// Throws std::system_error if this node cannot listen, and std::invalid_argument if an option is invalid.
  DefaultParts(const NodeOptions& options, const NodeParts& given);
  ~DefaultParts();

  /// Returns the injected and the own parts together. Only the membership may still be null.
  NodeParts parts(const NodeParts& given) const;
  /// Returns the address for other nodes: `options.advertise` or, if that is empty, where this node listens.
  Address advertised(const NodeOptions& options) const;
  /// Returns a refusal if one of the addresses has "https://", and the node's own transport has no TLS. `subject` names
  /// the addresses in the message.
  Status check_scheme(std::string_view subject, std::string_view addresses) const;

  /// Returns null if the node keeps no member file. Throws std::invalid_argument if the option names a wrong one.
  std::shared_ptr<detail::MemberFile> open_member_file(const NodeOptions& options, const NodeParts& given) const;

  void start();
  void stop();

 private:
  const bool is_plaintext_;  ///< false for an injected transport, whose encryption is unknown
  std::unique_ptr<net::OwnThreads> threads_;
  std::unique_ptr<net::OwnThreads> control_thread_;
  std::vector<std::unique_ptr<AsioScheduler>> schedulers_;  ///< one for each of `threads_`; the first is the node's
  std::unique_ptr<AsioScheduler> control_scheduler_;
  std::unique_ptr<TcpTransport> transport_;
  std::unique_ptr<Partitioner> partitioner_;
};

/// Parses "host:port". Port 0 means a free port. Throws std::invalid_argument.
Address parse_listen_address(std::string_view text);

/// True for 0.0.0.0, :: and the like, which other machines cannot connect to.
bool is_wildcard(const Address& address);

}  // namespace dht::node
