// LeaderDriver: runs the leader's logic (Leader) while this node leads. It renews the leader's lease, changes and
// pushes the map, sends orders and answers calls. leader_hand_over.cc hands the leadership over.
//
// Thread rule: the membership's strand.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "leader/leader.h"
#include "lease/election_policy.h"
#include "lease/leader_lease.h"
#include "membership/drivers/voter_driver.h"
#include "membership/member/local_member.h"

namespace dht::cluster {

class LeaderDriver {
 public:
  using Answerer = Function<void(wire::Answer)>;

  LeaderDriver(LocalMember& member, VoterDriver& voter);
  ~LeaderDriver();

  bool is_leading() const noexcept { return leader_.has_value(); }
  /// True while a map change is under way.
  bool is_proposing() const noexcept { return leader_ && leader_->is_proposing(); }
  bool holds_lease() const;
  /// Begins to lead. `map` is chosen and names this node as the leader. Marks no node as down before `wait` has passed.
  void begin_leading(ClusterMapPtr map, Duration wait, bool is_elected = false);
  /// Stops leading. Tells all waiting callers to try again later.
  void stop_leading();
  /// Takes a newer map that another node has made and that names this node leader.
  void learn(ClusterMapPtr map);

  /// Answers a call that is meant for the leader, perhaps later. If this node does not lead, answers "try later" with
  /// its newest map.
  void on_call(wire::Call call, Answerer answer);
  /// While closed, answers "try later" to joins. `Lifecycle::admits_joins` decides.
  void set_closed(bool closed);

  /// Makes another live member leader, so that this node can leave. Ends when the map names another member. After
  /// an error this node still leads: Errc::conflict if no other member can lead, or if other members leave first;
  /// Errc::not_applied if no majority of the voters answers.
  Task<Status> hand_over();

  /// Asks the voters to confirm that this node leads.
  void renew();
  void on_tick();

 private:
  /// True if this leader knows a later process, or a later heartbeat, of the calling node.
  bool is_superseded(const wire::Call& call);
  void on_heartbeat(wire::Call call, Answerer answer);
  /// True if the calling process may get a lease: it has no disk, or one of its claims is on this leader's disk.
  bool is_verified(const wire::Call& call) const;
  void pass_to_leader(const wire::Call& call, Answerer answer);
  wire::Answer not_leading() const;
  wire::NodeNumbers claims_to_store(NodeId caller);
  /// Returns a function that passes an answer on to `answer`. The function first logs a join that is refused for good.
  Answerer logged(const NodeRecord& joiner, Answerer answer);
  void dispatch(const wire::Call& call, Ticket ticket, LeaderActions& effects);
  void carry_out(LeaderActions effects);
  /// Carries out `effects`, and notes that this node follows `revision` as soon as that is true.
  void acknowledge_own(Revision revision, LeaderActions effects);
  void on_acknowledged(NodeId node, Revision revision);
  void propose(ClusterMapPtr map);
  void on_proposed(const ClusterMapPtr& map, std::error_code error, const ClusterMapPtr& newest);
  void find_out(const ClusterMapPtr& map);
  void refuse(const ClusterMapPtr& newest);
  void push(const ClusterMapPtr& map, const std::vector<NodeId>& nodes);
  void order(const LeaderActions::Order& order);
  void reply(LeaderActions::Reply reply);
  lease::Election ask_voters();
  void on_confirmed(std::uint64_t ask, NodeId voter, const wire::VoterReply& reply);
  Status keep_leading(Errc code, std::string reason);
  Task<std::error_code> propose_successor(NodeId successor);
  void look_for_newest();
  void hand_over_if_excluded();
  /// Sets a timer for the leader's next work, which may be due before the next tick.
  void arm();

  LocalMember& member_;
  RollbackDetector& rollbacks_ = member_.identity().rollbacks;
  VoterDriver& voter_;
  std::optional<Leader> leader_;
  std::optional<lease::LeaderLease> lease_;  ///< set while this node leads
  lease::ElectionPolicy elections_;
  std::unique_ptr<Scheduler::Timer> confirm_timer_;  ///< for the question between two heartbeats
  Instant leads_since_{};
  std::optional<Instant> looks_again_at_;
  std::uint64_t times_led_ = 0;  ///< grows with each `begin_leading`; answers from before the last one are ignored
  bool is_looking_ = false;      ///< `look_for_newest` is reading a map from the voters
  bool closed_ = false;
  bool is_handing_over_ = false;  ///< by `hand_over_if_excluded`
  /// The process of a durable node that has made the newest claim to this leader.
  struct Claimant {
    std::uint64_t boot = 0;
    bool is_stored = false;
  };
  std::map<NodeId, Claimant> claimants_;
  Ticket last_ticket_ = 0;
  std::map<Ticket, Answerer> waiting_;
};

}  // namespace dht::cluster
