// PeerSearch: greets the peers that a join names, and finds the cluster to join in their answers.
//
// A peer may be this node itself under another address. Its answer then names this node's cluster of one, and is
// ignored.
//
// Thread rule: the membership's strand.
#pragma once

#include <string>
#include <vector>

#include <dht/membership.h>

#include "membership/member/survey.h"

namespace dht::cluster {

/// True if the nodes of the cluster `over` should join `cluster`, and not the other way round. `cluster` then has more
/// members or, with equally many, the smaller id.
bool is_preferred(const ClusterMap& cluster, const ClusterMap& over) noexcept;

struct FoundCluster {
  /// The cluster to join, or null.
  ClusterMapPtr cluster{};
  NodeId peer{};             ///< the peer that answered from that cluster
  bool holds_lease = false;  ///< of `peer`
  bool is_busy = false;      ///< `peer` is itself joining a cluster
  bool has_left = false;     ///< `peer` has founded that cluster when it left another one
  /// The newest map of this node's own cluster that the peers know; null if no peer is in that cluster.
  ClusterMapPtr home{};
  bool is_undecided = false;  ///< a peer without seeds looks for its former cluster, and will soon have a table
  std::string unreached{};    ///< for people: which peers did not answer, and why
};

class PeerSearch {
 public:
  explicit PeerSearch(LocalMember& member) : member_(member) {}

  /// One search at a time.
  Task<FoundCluster> run(std::vector<NamedAddress> peers, JoinGoal goal);

 private:
  void greet_next_peer(JoinGoal goal);
  /// A connection to a name reaches only one of its nodes, which may be this node.
  void greet_addresses_of(const Address& name);

  LocalMember& member_;
  Survey survey_{member_};
  std::vector<NamedAddress> peers_;
  std::vector<Greeting> greetings_;          ///< in the order of `peers_`
  std::vector<Greeting> address_greetings_;  ///< of the addresses behind the names of `peers_`
};

}  // namespace dht::cluster
