// FoundPeers: the nodes that answer behind a node's `join` list. Decides whether these nodes are enough for a founding.
//
// A name in the list may stand for several addresses, and a node may answer at several addresses. So a set of nodes is
// a *quorum* under three conditions: they answer behind more than half of the names, they answer at more than half of
// the addresses, and there are at least as many as this node was told to expect. Any two quorums share a node if all
// nodes know the same addresses, or if each name stands for one node.
//
// A node may listen on IPv4 only, although its name has IPv6 addresses, too. So if a name has addresses of both kinds,
// only one kind is counted: the one at which more nodes answer.
//
// A *caller* is a member of another cluster that has the same list, and has greeted this node. It counts as found, so
// that a node whose list names only itself still finds its cluster. It never counts for a quorum.
//
// Pure. Thread rule: one strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/membership.h>
#include <dht/scheduler.h>
#include <dht/types.h>

#include "wire/control.h"

namespace dht::cluster {

/// A node that has answered. Exactly one of `seeker` and `map` is set.
struct FoundPeer {
  NodeId node{};
  std::optional<NodeRecord> seeker{};  ///< set if the peer has no cluster and looks for one
  ClusterMapPtr map{};                 ///< the map of the peer's cluster
  ClusterMapPtr accepted{};            ///< the map that the peer has accepted as a voter or founder, or null
  bool holds_lease = false;            ///< if true, a majority of the voters runs in the peer's cluster
  bool has_entries = false;            ///< true if the peer's cluster has any entry
  bool recovers = false;               ///< true if the peer is about to recover its cluster
  bool is_joining = false;             ///< true if the peer may enter another cluster at any moment
  bool has_left = false;               ///< true if the peer is alone, because it has left its cluster
  TableUse use = TableUse::unknown;
  Instant asked_at{};
  std::uint16_t allowed_protocol = kCopiesProtocol;  ///< of a seeker
  std::uint64_t seeds_digest = 0;                    ///< see `FoundPeers::digest`; zero if it is unknown
  bool is_refusing = false;  ///< true if the peer refuses clients for the sake of another cluster
};

/// A node that has a cluster, and the address at which it answers. Valid until the next answer.
using FoundMember = std::pair<Address, const FoundPeer*>;

/// Returns the node that has sent this answer to a `hello`; nullopt if the answer is a refusal or malformed.
std::optional<FoundPeer> to_found_peer(const wire::Answer& answer, Instant asked_at);

class FoundPeers {
 public:
  struct Seeker {
    NodeRecord record{};
    Address found_at{};
    std::uint16_t allowed_protocol = kCopiesProtocol;
  };
  using Seekers = std::map<NodeId, Seeker>;

  /// `expected`: the least number of nodes that a founding needs. If zero, the list alone decides.
  FoundPeers(const NodeRecord& self, const std::vector<NamedAddress>& list, std::uint32_t expected);

  std::vector<Address> names() const;
  /// Includes those of the callers.
  std::set<Address> addresses() const;
  std::size_t address_count() const noexcept { return places_.size(); }

  /// Takes the addresses behind `name`. If the name does not resolve, `addresses` is empty and `fault` says why.
  void on_resolved(const Address& name, std::vector<Address> addresses, std::string fault);
  /// Notes that `peer` answers at `address`. A seeker must also answer at the address that it advertises, because
  /// founders connect to each other there.
  void on_answer(const Address& address, FoundPeer peer);
  void on_silence(const Address& address, std::string fault);
  void forget_answers();
  /// Returns false if the node is known already, or if there are enough callers. A silent caller is forgotten.
  bool add_caller(const NodeRecord& caller, Instant now);
  /// Forgets the callers in the cluster `own`, and those that have stopped calling.
  void forget_old_callers(ClusterId own, Instant now);
  bool is_seed(const Address& address) const { return places_.contains(address); }
  /// Never zero. Equal for lists with the same names.
  std::uint64_t digest() const;
  /// True if the last answer at `address` was from a node that `map` lists, and not as down.
  bool has_member_at(const Address& address, const ClusterMap& map) const;
  /// The names that do not resolve, or have an address without a member.
  std::vector<Address> names_without_member(const ClusterMap& map) const;
  /// Notes a seeker that answers at the address that it advertises, although this node has not found it yet.
  void meet(const NodeRecord& seeker) { met_[seeker.id] = seeker; }

  /// False if the list has only one name and no number of nodes is expected: then the number of founders is unknown.
  bool may_found() const noexcept { return expected_ > 0 || names_.size() > 1; }
  bool is_quorum(const std::set<NodeId>& nodes) const;
  /// True if every name resolves and a node answers at every address.
  bool is_complete() const;
  /// The addresses that count for a quorum, and the names that do not resolve. Only those names have a fault.
  std::vector<SearchedAddress> counted_seeds() const;
  /// The answering nodes that have no cluster yet.
  Seekers seekers() const;
  /// True if `node` is this node, or a seeker that has ever answered behind the list.
  bool has_met(NodeId node) const { return met_.contains(node); }
  /// True if the address of `node` is behind the list, or if a seeker with its id, name or address ever answered.
  bool is_behind_list(const NodeRecord& node) const;
  /// True if `node` can never vote in the cluster of `map` again: it answers from another cluster, or another process
  /// answers with its name and address. Always false for a node with durable storage, which keeps its vote.
  bool is_gone(const NodeRecord& node, const ClusterMap& map) const;

  /// The answering nodes that have a cluster.
  std::vector<FoundMember> members() const;
  /// The member whose cluster a node without a cluster would join: another node, which holds a lease.
  std::optional<FoundMember> host() const;

  SearchView view() const;

 private:
  /// True if the node answers as a member of the cluster of `map`.
  bool is_here(NodeId node, const ClusterMap& map) const;
  /// The addresses at which a node answers.
  std::set<Address> answering() const;
  /// The addresses of the kind, IPv4 or IPv6, that is not counted for their name.
  std::set<Address> twins(const std::set<Address>& reached) const;
  /// Removes the addresses that are not counted from `reached`. Returns how many addresses of the list are counted.
  std::size_t remove_twins(std::set<Address>& reached) const;

  struct Name {
    std::set<Address> addresses{};
    std::string fault{};
  };
  struct AddressResult {
    std::optional<FoundPeer> peer{};
    std::string fault{"not asked yet"};
  };

  struct Caller {
    Instant called_at{};
    std::optional<FoundPeer> peer{};
  };

  const NodeId self_;
  const std::uint32_t expected_;
  std::map<Address, Name> names_;
  std::map<Address, AddressResult> places_;
  std::map<Address, Caller> callers_;
  std::map<NodeId, NodeRecord> met_;  ///< this node, and every seeker that has ever answered
};

}  // namespace dht::cluster
