// FoundingVoter, FoundingRound: nodes without a cluster agree on the first map of a new one.
//
// This is single-decree Paxos. A map is chosen when a quorum has accepted it at one ballot. Later rounds propose a
// chosen map again. So only one cluster is founded, even if the first proposer crashes. The proposer decides which
// nodes are a quorum (membership/bootstrap/found_peers.h). Any two quorums must share a node.
//
// Pure: the owner asks the voters, and passes their answers in. Answers may come in any order, late, or not at all.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <set>

#include <dht/cluster_map.h>
#include <dht/function.h>
#include <dht/types.h>

#include "wire/agreement.h"
#include "wire/ballot.h"

namespace dht::agreement {

/// The votes of a node that has no cluster. The node must not forget them. If it loses them, it must start with a new
/// id.
struct FoundingVoterState {
  wire::Ballot promised{};
  wire::Ballot accepted{};  ///< the ballot at which `map` was accepted
  ClusterMapPtr map{};      ///< the accepted map, or null

  bool operator==(const FoundingVoterState&) const = default;
};

class FoundingVoter {
 public:
  explicit FoundingVoter(FoundingVoterState state) : state_(std::move(state)) {}

  const FoundingVoterState& state() const noexcept { return state_; }
  /// Answers a request to promise `ballot`. The reply contains the accepted map, if there is one.
  wire::VoterReply prepare(const wire::Ballot& ballot);
  wire::VoterReply accept(const wire::Ballot& ballot, const ClusterMapPtr& map);
  /// Forgets the accepted map. Call this only if at least half of the map's voters are gone. Then these voters can
  /// never form a majority again, so nobody will found the cluster of this map.
  void give_up_map();

 private:
  wire::VoterReply reply(bool yes) const;

  FoundingVoterState state_;
};

/// One attempt to found a cluster, with one ballot.
class FoundingRound {
 public:
  using IsQuorum = Function<bool(const std::set<NodeId>& nodes)>;
  /// Makes the first map of a cluster with these members.
  using MakeMap = Function<ClusterMapPtr(const std::set<NodeId>& members)>;
  enum class State {
    preparing,  ///< the voters are asked to promise the ballot
    accepting,  ///< the voters are asked to accept `map()`
    chosen,     ///< a quorum has accepted `map()`
    failed,
  };

  FoundingRound(wire::Ballot ballot, std::set<NodeId> voters, IsQuorum is_quorum, MakeMap make_map);

  State state() const noexcept { return state_; }
  const wire::Ballot& ballot() const noexcept { return ballot_; }
  const std::set<NodeId>& voters() const noexcept { return voters_; }
  /// The proposed map; null while preparing.
  const ClusterMapPtr& map() const noexcept { return map_; }
  /// The higher ballot that ended this round, because a voter had promised it to another proposer.
  const wire::Ballot& outbid_by() const noexcept { return outbid_by_; }

  /// Takes the answer of a voter. Call this once for each voter in the state `preparing`, and once in the state
  /// `accepting`. `asked_in` is the state in which the voter was asked. `reply` is null if the voter did not answer, or
  /// refused.
  void on_reply(NodeId voter, State asked_in, const wire::VoterReply* reply);

 private:
  void propose();

  const wire::Ballot ballot_;
  const std::set<NodeId> voters_;
  IsQuorum is_quorum_;
  MakeMap make_map_;
  State state_ = State::preparing;
  std::set<NodeId> waiting_;  ///< voters that have not answered yet
  std::set<NodeId> yes_;
  wire::Ballot highest_{};  ///< the ballot at which a voter accepted `map_` before this round
  ClusterMapPtr map_;
  wire::Ballot outbid_by_{};
};

}  // namespace dht::agreement
