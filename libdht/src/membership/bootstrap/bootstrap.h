// Bootstrap: lets seekers, which are nodes without a cluster, agree on the first map of a new one
// (agreement/founding.h), and moves this node into its first cluster.
//
// Thread rule: the membership's strand.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "agreement/founding.h"
#include "membership/bootstrap/found_peers.h"
#include "membership/drivers/membership_parts.h"

namespace dht::cluster {

/// The time between two questions to one address.
inline constexpr Duration kSearchInterval = std::chrono::seconds(1);
/// How long to wait for an answer. Connecting and asking take three network round trips.
inline constexpr Duration kAnswerTime = std::chrono::seconds(3);
/// How long seekers wait for missing nodes before the founding goes on without these, if it may.
inline constexpr Duration kFoundersPatience = std::chrono::seconds(10);
/// A seeker founds no cluster until no member has greeted it for this long. An attempt to connect to a silent address
/// pauses for up to two seconds.
inline constexpr Duration kListeningTime = std::chrono::milliseconds(2500);

class Bootstrap {
 public:
  /// This node neither proposes nor votes unless `has_proof` says that no table exists.
  Bootstrap(MembershipParts parts, FoundPeers& peers, std::function<bool()> has_proof, Function<void()> on_entered);

  void start();
  /// True while this node proposes a first map, or enters a cluster.
  bool is_running() const noexcept { return is_entering_ || round_; }
  bool waits_for_silent() const { return member_.scheduler().now() - began_ < kFoundersPatience; }
  /// Call this when a member of a cluster has greeted this node as one of its seeds.
  void on_member_calls() { called_at_ = member_.scheduler().now(); }
  bool is_called() const { return member_.scheduler().now() < called_at_ + kListeningTime; }
  bool is_listening() const { return member_.scheduler().now() < began_ + kListeningTime; }
  /// Why a node refused the last attempt to found a cluster, or empty.
  const std::string& last_refusal() const noexcept { return refusal_; }

  /// Proposes a first map, if enough seekers are known and it is this node's turn.
  void found_if_due();
  /// Moves this node into a cluster whose map names it.
  void enter(const ClusterMapPtr& map, Function<void()> then);
  /// Completes a seeker's answer to a `hello`.
  void add_to(wire::Answer& greeting) const;

  using Answerer = Function<void(wire::Answer)>;
  /// Answers a call of another seeker: `prepare` or `accept` during a founding, `push_map` after it.
  void on_call(const wire::Call& call, Answerer answer);
  /// Founds a cluster of this node alone, for an operator who does not want to wait.
  void found_alone(StatusHandler done);

 private:
  NodeRecord record() const { return member_.make_call(wire::CallKind::hello).node; }
  void begin_round(FoundPeers::Seekers seekers, std::set<NodeId> voters);
  void ask_voters();
  void on_reply(const wire::Ballot& ballot, NodeId voter, agreement::FoundingRound::State asked_in,
                const wire::VoterReply* reply);
  void announce(const ClusterMapPtr& map);
  /// True if this node sees another cluster, and no member of `first`. It then neither proposes nor enters `first`, so
  /// that map must not keep the other cluster from recovering.
  bool is_overtaken(const ClusterMap& first) const;
  /// Returns the reason why this node cannot vote for the founding in `call`, or nullopt.
  std::optional<wire::Answer> judge(const wire::Call& call) const;
  /// Sets `refusal` to the reason, for people. In the first ten seconds ignores most reasons: they may pass by
  /// themselves.
  void note_refusal(const wire::Answer& refused, std::string& refusal) const;
  /// Votes after this node has said hello to the proposer, which has found this node earlier than the other way round.
  void meet(const wire::Call& call, Answerer answer);
  void vote(const wire::Call& call, Answerer answer);

  MembershipParts parts_;
  LocalMember& member_;
  FoundPeers& peers_;
  std::function<bool()> has_proof_;
  Function<void()> on_entered_;
  agreement::FoundingVoter voter_;
  Survey survey_{member_};
  bool is_entering_ = false;
  std::string refusal_;
  std::string refused_now_;  ///< why a node refuses the present attempt, or empty
  Instant began_{};
  Instant called_at_{Duration::min()};
  std::optional<Instant> due_;  ///< when this node may propose the first map of a cluster
  std::optional<agreement::FoundingRound> round_;
  FoundPeers::Seekers asked_;  ///< the seekers that this node has asked in its last attempt
  std::uint64_t counter_ = 0;  ///< the highest counter of a ballot that this node has used or seen
  /// The `--min-copies` of this node, or of one that has promised in the last attempt.
  std::optional<std::uint32_t> fixed_minimum_;
};

}  // namespace dht::cluster
