// DiscoveringTransport: the transport of a membership. It resolves the names of `join` by the program's SeedDiscovery,
// if there is one.
//
// Thread rule: as in dht/transport.h.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include <dht/node.h>
#include <dht/transport_decorator.h>

#include "node/runtime/side_strand.h"

namespace dht::node {

class DiscoveringTransport final : public TransportDecorator {
 public:
  /// Throws std::invalid_argument for a discovery without names.
  DiscoveringTransport(Transport& transport, Scheduler& scheduler, const NodeOptions& options);

  void resolve(const Address& name, ResolveHandler handler) override;
  /// Waits for a running discovery, and begins no further one.
  void close();

 private:
  /// Returns no address after an error.
  std::vector<Address> discover(const Address& name);

  const SeedDiscovery discovery_;
  const LogSink log_;
  std::set<Address> names_;
  std::set<Address> failing_;  ///< the names whose error is logged; on the strand
  std::optional<SideStrand> strand_;
};

}  // namespace dht::node
