// PeerSearch: says hello to the peers that a join names, and finds the cluster to join.
//
// A peer may be this node itself under another address. Its answer then names this node's cluster of one, and is
// ignored.
//
// Thread rule: the membership's strand.
#pragma once

#include <cstddef>
#include <string>
#include <system_error>
#include <vector>

#include <dht/membership.h>

#include "membership/local_member.h"

namespace dht::cluster {

/// True if the nodes of the cluster `over` should join `cluster`, and not the other way round. `cluster` then has more
/// members or, with equally many, the smaller id.
bool is_preferred(const ClusterMap& cluster, const ClusterMap& over) noexcept;

/// Returns the reason why a peer has not answered, for people.
std::string why_silent(std::error_code error);

class PeerSearch {
 public:
  struct Result {
    /// The cluster to join, or null.
    ClusterMapPtr cluster{};
    NodeId peer{};         ///< the peer that answered from that cluster
    bool is_busy = false;  ///< `peer` is itself joining a cluster
    /// The newest map of this node's own cluster that the peers know; null if no peer is in that cluster.
    ClusterMapPtr home{};
    std::string unreached{};  ///< for people: which peers did not answer, and why
  };
  /// The only error is Errc::stopped.
  using Handler = Function<void(std::error_code, Result)>;

  explicit PeerSearch(LocalMember& member) : member_(member) {}

  /// Begins a search. No other search may be under way, and `peers` must not be empty.
  void start(const std::vector<NamedAddress>& peers, JoinGoal goal, Handler handler);

 private:
  struct Greeting {
    NodeId peer{};
    ClusterMapPtr map{};
    bool is_busy = false;
    std::string failure{};
  };

  void greet(std::size_t index);
  void on_greeted(std::size_t index, std::error_code error, const wire::Answer& answer);
  bool is_self(const ClusterMap& map) const;
  void finish(std::error_code error);

  LocalMember& member_;
  std::vector<NamedAddress> peers_;
  JoinGoal goal_ = JoinGoal::one_peer;
  std::vector<Greeting> greetings_;  ///< one for each peer, in the order of `peers_`
  std::size_t outstanding_ = 0;
  Handler handler_;
};

}  // namespace dht::cluster
