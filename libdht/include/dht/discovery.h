// SeedDiscovery: lets a node take its seed addresses from the program's service discovery instead of DNS.
//
// Thread rule: the node makes one call at a time, on a thread of its own. On virtual time it uses its scheduler.
#pragma once

#include <functional>
#include <vector>

#include <dht/types.h>

namespace dht {

/// Returns the addresses of all nodes behind `name`, an item of the option `join`, including nodes that are not ready.
/// `name` must have a port, which the function may ignore. The result `{name}` leaves that name to DNS. The node asks
/// each second while it has no lease or a seed address has no member, and every 10 s otherwise. `Node::join` does not
/// use the function.
///
/// The addresses are only seeds: a member that the result lacks stays a member. Two disjoint results could bootstrap
/// two clusters, so set `expect` to more than half of the nodes.
///
/// The function may block, but needs a timeout, because the node's destructor waits for it. If it throws, the node logs
/// the error, and treats the name as one that does not resolve.
using SeedDiscovery = std::function<std::vector<Address>(const Address& name)>;

}  // namespace dht
