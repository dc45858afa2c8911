#include "membership/context/address_book.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

#include "base/numeric_host.h"

namespace dht::cluster {

bool are_several_nodes(const std::vector<Address>& resolved) {
  const auto is_ipv6 = [](const Address& address) { return base::is_ipv6_host(address.host); };
  const std::ptrdiff_t ipv6 = std::ranges::count_if(resolved, is_ipv6);
  return ipv6 > 1 || std::ssize(resolved) - ipv6 > 1;
}

std::vector<Address> AddressBook::seeds() const {
  std::vector<Address> all;
  for (const NamedAddress& seed : member_.options().join) {
    const auto found = resolved_seeds_.find(seed.address);
    std::vector<Address> addresses = found != resolved_seeds_.end() ? found->second : std::vector<Address>{};
    if (!member_.options().discovers_seeds && !are_several_nodes(addresses)) addresses = {seed.address};
    all.append_range(addresses);
  }
  all.append_range(added_seeds_);
  return all;
}

Peer AddressBook::peer_of(const ClusterMap& map, NodeId node) const {
  const NodeRecord* record = map.find(node);
  if (record == nullptr) return {};
  const auto moved = moved_.find(node);
  const bool has_moved = moved != moved_.end() && !moved->second.is_silent;
  return {has_moved ? moved->second.address : record->address, map.cluster, node};
}

void AddressBook::note_address(NodeId node, const Address& address) {
  const NodeRecord* record = member_.map()->find(node);
  if (record == nullptr || address.host.empty() || address.port == 0) return;
  if (record->address == address) {
    moved_.erase(node);
  } else {
    moved_[node] = {address, record->address};
  }
}

void AddressBook::on_silence(const Peer& peer) {
  for (auto& [node, moved] : moved_) {
    const bool is_called =
        peer.node ? peer.node == node : peer.address == moved.address || peer.address == moved.before;
    if (is_called) moved.is_silent = peer.address == moved.address;
  }
}

void AddressBook::on_map(const ClusterMap& map) {
  // A leader that has changed an address has heard from that node later than this node.
  std::erase_if(moved_, [&](const auto& item) {
    const NodeRecord* record = map.find(item.first);
    return record == nullptr || record->address != item.second.before;
  });
}

void AddressBook::on_entered(const ClusterMap& map) {
  // Forget the addresses of nodes outside the new cluster: nobody corrects these addresses any more, and other nodes
  // may get them.
  std::erase_if(moved_, [&](const auto& item) { return map.find(item.first) == nullptr; });
}

}  // namespace dht::cluster
