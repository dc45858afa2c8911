// AddressBook: where this node looks for other nodes, beside the addresses in its map.
//
// Thread rule: the membership's strand.
#pragma once

#include <map>
#include <set>
#include <vector>

#include <dht/transport.h>

#include "membership/context/member_context.h"

namespace dht::cluster {

/// True if the addresses of one name must be greeted one by one, because a connection to the name reaches only one
/// node. A single node may have an IPv4 and an IPv6 address.
bool are_several_nodes(const std::vector<Address>& resolved);

class AddressBook {
 public:
  explicit AddressBook(const MemberContext& member) : member_(member) {}

  /// The names of `join`, and then the added seeds. A name of several nodes, or of the discovery, is replaced by the
  /// addresses that it had last.
  std::vector<Address> seeds() const;
  /// Adds an address that an operator has named.
  void add_seed(const Address& address) { added_seeds_.insert(address); }
  void note_resolved_seed(const Address& name, const std::vector<Address>& addresses) {
    resolved_seeds_[name] = addresses;
  }

  /// The peer for `node`: its address, its id and the cluster of `map`. Empty if `map` does not list the node.
  Peer peer_of(const ClusterMap& map, NodeId node) const;
  /// Notes the present address of `node`. If the map has another address, calls try both in turn until one answers. So
  /// nodes that were restarted at new addresses find each other before a leader changes the map. The map's address
  /// stays in use, because a second process of the node may have told the new one.
  void note_address(NodeId node, const Address& address);
  /// Call this when a call to `peer` has failed.
  void on_silence(const Peer& peer);
  /// Call these for each newer map, and for the first map of another cluster.
  void on_map(const ClusterMap& map);
  void on_entered(const ClusterMap& map);

 private:
  struct MovedAddress {
    Address address{};
    Address before{};        ///< the address in this node's map
    bool is_silent = false;  ///< true while calls use the address in the map, because `address` has not answered
  };

  const MemberContext& member_;
  std::map<Address, std::vector<Address>> resolved_seeds_;  ///< by name
  std::set<Address> added_seeds_;
  std::map<NodeId, MovedAddress> moved_;
};

}  // namespace dht::cluster
