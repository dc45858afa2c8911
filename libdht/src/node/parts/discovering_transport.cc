#include "node/parts/discovering_transport.h"

#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "node/parts/broken_rules.h"

namespace dht::node {

DiscoveringTransport::DiscoveringTransport(Transport& transport, Scheduler& scheduler, const NodeOptions& options)
    : TransportDecorator(&transport), discovery_(options.discover_seeds), log_(options.log) {
  const auto seeds = parse_peer_list(options.join);
  if (!discovery_ || !seeds) return;  // the membership refuses a malformed list
  if (seeds->empty()) {
    throw std::invalid_argument(
        "discover_seeds is set, but join is empty, so each node would bootstrap a cluster of its own. Set join to the "
        "name to look up, such as \"my-service:9876\"");
  }
  for (const NamedAddress& seed : *seeds)
    names_.insert(seed.address);
  strand_.emplace(&scheduler);
}

void DiscoveringTransport::close() {
  if (strand_) strand_->get().close();
}

void DiscoveringTransport::resolve(const Address& name, ResolveHandler handler) {
  if (!strand_ || !names_.contains(name)) return inner().resolve(name, std::move(handler));
  strand_->get().post([this, name, handler = std::move(handler)]() mutable {
    std::vector<Address> addresses = discover(name);
    if (addresses == std::vector{name}) return inner().resolve(name, std::move(handler));
    const std::error_code error = addresses.empty() ? make_error_code(Errc::unreachable) : std::error_code();
    handler(error, std::move(addresses));
  });
}

std::vector<Address> DiscoveringTransport::discover(const Address& name) {
  try {
    std::set<Address> addresses;  // a repeated address must not count twice for a majority
    for (const Address& address : discovery_(name)) {
      if (address.host.empty() || address.port == 0)
        throw std::invalid_argument(fmt::format("its address \"{}\" lacks a host or a port", to_string(address)));
      addresses.insert(address);
    }
    failing_.erase(name);
    return {addresses.begin(), addresses.end()};
  } catch (...) {
    if (failing_.insert(name).second && log_) {
      log_(LogLevel::warning,
           fmt::format("discover_seeds has failed for {}: {}. No member was removed, and the node asks again",
                       to_string(name), text_of_current_exception()));
    }
    return {};
  }
}

}  // namespace dht::node
