// PaxosRound: one attempt to read or change the cluster map in the register, with one ballot. If the newest map is
// known to be chosen, the round changes it. Otherwise the round makes the newest map chosen.
//
// Phase 1 asks voters to promise the ballot, and learns which maps they have accepted. If a newer map names other
// voters, phase 1 asks these voters, too. Phase 1 ends when majorities of the newest map's voters have promised. Phase
// 2 asks voters to accept one map.
//
// A voter may have accepted a map with a later revision than the newest map, but at a lower ballot. This later map will
// never be chosen, but because of it the voter may refuse to confirm the leader. So a round that proposes no map asks
// such voters to accept the newest map, and does not wait for their answers.
//
// Pure: the owner sends the requests, and passes the answers in. Answers may come in any order, late, or not at all.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/function.h>
#include <dht/types.h>

#include "wire/agreement.h"
#include "wire/ballot.h"
#include "wire/control.h"

namespace dht::agreement {

struct OutgoingVoterRequest {
  wire::CallKind kind = wire::CallKind::prepare;  ///< `prepare` or `accept`
  ClusterMapPtr directory{};                      ///< has the voter's address
  wire::VoterRequest request{};                   ///< for the voter `request.voter`
  ClusterMapPtr map{};                            ///< the proposed map; null for `prepare`
};

class PaxosRound {
 public:
  /// Returns the map that is to replace `newest` (see `may_follow`), or null to change nothing.
  using Change = Function<ClusterMapPtr(const ClusterMapPtr& newest)>;

  enum class State {
    running,
    changed,       ///< the changed map is chosen
    unchanged,     ///< the newest map was chosen already and needs no change
    written_back,  ///< this round made the newest map chosen; another round can change it
    outbid,        ///< a voter has promised a higher ballot
    failed,        ///< too few voters answered
  };

  /// `known` is the newest map that the proposer knows to be chosen. If `change` is null, the round only finds the
  /// newest map. The round passes `election` on to the voters.
  PaxosRound(wire::Ballot ballot, ClusterMapPtr known, bool election, Change change);

  State state() const noexcept { return state_; }
  /// Returns the requests that must be sent now, each only once. Call this after the end of the round, too.
  std::vector<OutgoingVoterRequest> take_asks();
  /// True after voters are asked to accept the changed map. From then on this map may be chosen.
  bool proposes_change() const noexcept { return proposal_ != nullptr && on_success_ == State::changed; }

  /// While this is set, phase 1 ends only when each asked voter has answered or is silent.
  void set_awaits_all(bool awaits_all);
  /// True if majorities have promised, and the round waits only because of `set_awaits_all`.
  bool awaits_minority() const noexcept { return awaits_minority_; }

  // For each request from `take_asks`, call one of these two functions once.

  void on_reply(NodeId voter, wire::CallKind kind, const wire::VoterReply& reply);
  /// The voter did not answer, or answered with an error.
  void on_no_answer(NodeId voter, wire::CallKind kind);

  /// The chosen map in the states changed, unchanged and written_back; otherwise null.
  const ClusterMapPtr& chosen() const noexcept { return chosen_; }
  /// How long before this round a voter last confirmed a leader or accepted a map: the shortest time that an accepting
  /// voter has reported. Nullopt if no voter reported a time.
  std::optional<std::uint64_t> confirmed_ms_ago() const noexcept { return confirmed_ms_ago_; }

 private:
  /// The last map that a voter accepted before this round.
  struct Accepted {
    wire::Ballot ballot{};
    Revision revision{};
  };

  void on_promise(NodeId voter, const wire::VoterReply& reply);
  void on_accepted(NodeId voter, const wire::VoterReply& reply);
  void look_for_newest();
  bool is_chosen(const ClusterMap& newest) const;
  void change_or_finish(const ClusterMapPtr& newest);
  bool have_promised(const ClusterMapPtr& map);
  void ask_for_promises(const ClusterMapPtr& map);
  void propose(const ClusterMapPtr& map, State on_success);
  void replace_outvoted(const ClusterMapPtr& newest);
  void ask(NodeId voter, const ClusterMapPtr& directory, const ClusterMapPtr& map);
  bool can_still_be_quorum(const ClusterMap& map) const;
  void finish(State state, ClusterMapPtr chosen);

  wire::Ballot ballot_;
  ClusterMapPtr known_;
  bool election_;
  Change change_;
  bool awaits_all_ = false;
  bool awaits_minority_ = false;

  State state_ = State::running;
  wire::CallKind phase_ = wire::CallKind::prepare;
  std::vector<OutgoingVoterRequest> asks_;
  // These three sets are for the current phase only.
  std::set<NodeId> asked_;
  std::set<NodeId> silent_;
  std::set<NodeId> yes_;

  std::map<NodeId, Accepted> accepted_;  ///< the accepted maps of the voters that have promised
  wire::Ballot highest_{};               ///< the highest ballot in `accepted_`
  ClusterMapPtr newest_;                 ///< the map accepted at `highest_`; null if it is older than `known_`
  ClusterMapPtr base_;                   ///< the map from which `next_` was made, or null
  ClusterMapPtr next_;
  ClusterMapPtr proposal_;
  State on_success_ = State::failed;
  ClusterMapPtr chosen_;
  std::optional<std::uint64_t> confirmed_ms_ago_;
};

}  // namespace dht::agreement
