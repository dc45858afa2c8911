// LeaderLease: the leader's own lease. While the leader holds this lease, no later leader marks a member down that this
// one has granted a lease. Another leader may exist already, but then no map of this one is chosen any more. To get the
// lease, the leader asks all voters to confirm its leader term. If majorities confirm it, the lease counts from the
// moment of the question.
//
// The leader needs majorities of the voters and of the next voters, both in its own map and in the newest map that any
// voter has accepted. The old voters alone are not enough: they would also confirm a leader that the new voters have
// replaced. A voter that has accepted a map of a newer leader term says no.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/scheduler.h>

#include "wire/agreement.h"

namespace dht::lease {

class LeaderLease {
 public:
  explicit LeaderLease(Duration length) : length_(length) {}

  /// Notes that the leader asks its voters now. Returns the number of this question, for `on_reply`.
  std::uint64_t ask(Instant now);
  /// Takes a voter's answer to the question with number `ask`. `own` is the newest map that the leader knows to be
  /// chosen.
  void on_reply(std::uint64_t ask, NodeId voter, const wire::VoterReply& reply, const ClusterMap& own);

  /// Before this moment the leader may grant leases and mark nodes as down.
  Instant until() const noexcept { return until_; }

 private:
  struct ConfirmationRound {
    Instant at{};
    std::set<NodeId> yes{};
    wire::Ballot newest{};         ///< the highest ballot of a map that a voter has accepted
    std::vector<NodeId> voters{};  ///< the voters in the map with the ballot `newest`
    std::vector<NodeId> next_voters{};
  };

  Duration length_;
  Instant until_{Duration::min()};
  std::uint64_t last_ask_ = 0;
  std::map<std::uint64_t, ConfirmationRound> asks_;
};

}  // namespace dht::lease
