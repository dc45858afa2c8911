// VoterDriver: this node's part in the agreement on cluster maps. It owns the register, answers as a voter, and stands
// for election when it hears of no leader.
//
// Thread rule: the membership's strand.
#pragma once

#include <cstdint>
#include <optional>

#include "agreement/quorum_register.h"
#include "lease/election_timer.h"
#include "membership/member/local_member.h"

namespace dht::cluster {

class VoterDriver {
 public:
  /// Called as soon as this node knows that it is elected. `map` names it as the leader. The leader may mark no node as
  /// down before `wait` has passed.
  using OnElected = Function<void(ClusterMapPtr map, Duration wait)>;

  VoterDriver(LocalMember& member, OnElected on_elected);

  agreement::QuorumRegister& maps() noexcept { return register_; }

  /// Moves this voter into the cluster of `map`. `vote` is its state as a voter there (`founder_of` or `newcomer_to`).
  void enter(const ClusterMapPtr& map, agreement::AcceptorState vote);
  /// The last map that this voter has accepted, or null. The map need not be chosen.
  const ClusterMapPtr& accepted_map() const noexcept { return register_.acceptor().state().map; }
  /// Takes a newer map of the node's cluster.
  void learn(const ClusterMapPtr& map);

  using Answerer = Function<void(wire::Answer)>;
  /// Answers `prepare`, `accept` and `confirm`; the first two after the voter's promises are on disk. `leads`: this
  /// node holds the leader's lease.
  void on_call(const wire::Call& call, bool leads, Answerer answer);
  using AnswerHandler = Function<void(std::error_code, wire::Answer)>;
  /// Asks a voter of `map`, which may be this node itself. `handler` is called later, at most once.
  void ask(const ClusterMap& map, NodeId voter, wire::Call call, AnswerHandler handler);
  /// Stands for election if this node has heard of no leader for long enough. Other voters get a head start of `delay`.
  /// Returns the time until the next call is due, if no leader is heard; nullopt if this node cannot be elected now.
  std::optional<Duration> on_tick(Duration delay);
  /// Until this time, members may hold leases of the leader that this node has last stood against.
  Instant former_leases_end() const noexcept { return former_leases_end_; }
  /// Call this if the process was paused, and so may not have read the leader's last question yet.
  void note_pause();
  /// Stretches the waits for slow disks: `own` for this node's disk, `others` for those of the other voters.
  void set_disk_allowances(Duration own, Duration others);

 private:
  /// Like `ask`. If the voter refuses an election, asks again up to `retries` times.
  void ask_patiently(const Peer& voter, wire::Call call, int retries, AnswerHandler handler);
  /// True while elections wait for voters that have restarted, too, and do not vote yet.
  bool awaits_starting_voters() const;
  void send(const Peer& peer, wire::Call call, AnswerHandler handler);
  Duration timeout_of(const wire::Call& call, NodeId voter);
  bool refuses_candidate(const wire::VoterRequest& request, Instant now) const;
  wire::Answer judge(const wire::Call& call, bool leads);
  wire::Answer confirm(const wire::Call& call);
  lease::Election rule_of(std::uint64_t leader_term) const noexcept {
    return leader_term == early_term_ ? lease::Election::early : lease::Election::after_lease;
  }
  void begin(const ClusterMap& map);
  void stand_for_election();

  LocalMember& member_;
  OnElected on_elected_;
  agreement::QuorumRegister register_;
  lease::ElectionTimer duty_;
  unsigned calls_to_old_leader_ = 0;        ///< in the present election
  std::uint64_t early_term_ = 0;            ///< the leader term whose last question has allowed an early election
  Instant listens_until_{Duration::min()};  ///< see `note_pause`
  Instant former_leases_end_{Duration::min()};
  bool has_just_restarted_ = false;  ///< this process has a stored past, and has confirmed no leader yet
  std::optional<Instant> first_candidacy_;
  Duration own_allowance_{0};
  Duration others_allowance_{0};
  std::optional<std::uint64_t> standing_in_;  ///< during an election: the leader term that should end
  std::uint64_t stay_ = 0;                    ///< counts the clusters entered, to ignore elections in former clusters
};

}  // namespace dht::cluster
