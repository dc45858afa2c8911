// Leader: makes the decisions of the cluster's leader. Pure logic: calls, reports and the time come in, and the actions
// for the caller go out (`LeaderActions`).
//
// The leader acts only while it holds its own lease (lease/leader_lease.h). Without this lease it grants no leases and
// proposes no maps. If another leader is elected, the voters refuse the maps that this leader proposes.
//
// After every event the leader compares the newest chosen map and the newest reports with the plan. It puts everything
// that is ready into *one* map change. Only one map change is under way at a time. Later events go into the next
// change. A new leader needs only the map to be safe, because nodes repeat their reports, and callers repeat their
// calls. With hundreds of nodes or moves, the leader collects the events of a few milliseconds before it decides.
//
// Example: partition p moves from A to B, with one copy of each entry. B becomes a learner. A reports that B has every
// change. The leader orders A to hand over. A reports that it has stopped. One map change makes B the primary in the
// next epoch.
//
// Thread rule: one caller at a time (the membership's strand).
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/scheduler.h>

#include "leader/health/condition_list.h"
#include "leader/health/disk_relief.h"
#include "leader/health/exclusions.h"
#include "leader/integrity/eligible_copies.h"
#include "leader/integrity/replacements.h"
#include "leader/integrity/suspect_partitions.h"
#include "leader/leader_actions.h"
#include "leader/leader_context.h"
#include "leader/member_tracker.h"
#include "leader/moves/move_driver.h"
#include "leader/moves/move_meter.h"
#include "leader/requests/copy_changes.h"
#include "leader/requests/forget_requests.h"
#include "leader/requests/join_requests.h"
#include "leader/requests/leave_requests.h"
#include "leader/requests/protocol_gate.h"
#include "leader/room/room_outlook.h"
#include "leader/waiting_calls.h"
#include "lease/lease_table.h"
#include "wire/control.h"

namespace dht::cluster {

class Leader {
 public:
  /// `map` must name `self` as the leader. `now` is the time when this node knows that `map` is chosen. The leader
  /// marks no member as down until `wait` has passed (lease::wait_of_new_leader).
  Leader(NodeId self, ClusterMapPtr map, const LeaderOptions& options, Instant now, Duration wait);
  ~Leader();

  const ClusterMapPtr& map() const noexcept;

  // If a node repeats a call, the leader answers the earlier call with Errc::conflict and `try_later`.

  void on_join(Ticket ticket, const wire::Call& call, std::uint64_t wall_ms, Instant now, LeaderActions& effects);
  void on_activate(Ticket ticket, NodeId node, Instant now, LeaderActions& effects);
  void on_settle(Ticket ticket, NodeId node, Instant now, LeaderActions& effects);
  void on_abandon(Ticket ticket, NodeId node, Instant now, LeaderActions& effects);
  void on_leave(Ticket ticket, NodeId node, Instant now, LeaderActions& effects, bool checks_room = false);
  /// Without `may_grant` the caller gets no lease, but can still prove that it is alive.
  void on_heartbeat(Ticket ticket, const wire::Call& call, Instant now, LeaderActions& effects, bool may_grant = true);
  /// Handles the call of a member that will soon stop and then return.
  void on_step_aside(Ticket ticket, const wire::Call& call, Instant now, LeaderActions& effects);
  /// Handles the last call of a member that stops: the member no longer holds a lease.
  void on_goodbye(Ticket ticket, const wire::Call& call, Instant now, LeaderActions& effects);
  /// Handles an operator's request to forget members that are down. The calling node passes it on.
  void on_forget(Ticket ticket, const wire::Call& call, Instant now, LeaderActions& effects);
  /// Handles a request to raise the least protocol version. The caller repeats it while the answer says "try later".
  wire::Answer on_wanted_protocol(std::uint16_t version, Instant now, LeaderActions& effects);

  /// Like `on_wanted_protocol`, for the number of copies and their minimum.
  wire::Answer on_wanted_copies(std::uint32_t replicas, std::uint32_t minimum, Instant now, LeaderActions& effects);
  /// See `wire::Call::replacement_obstacle`.
  wire::Answer on_wanted_replacement(const wire::Call& call, Instant now, LeaderActions& effects);
  /// While closed, the leader refuses joins with `try_later`, because this node itself joins another cluster or leaves.
  void set_closed(bool closed);

  /// Notes that the leader's own lease now ends at `until`. If the lease had ended before, each member gets the time of
  /// one lease again to prove that it is alive.
  void on_lease(Instant until, Instant now, LeaderActions& effects);

  // Call these functions with the results of the actions.

  void on_acknowledged(NodeId node, Revision adopted, Instant now, LeaderActions& effects);
  void on_chosen(ClusterMapPtr map, Instant now, LeaderActions& effects);
  /// Notes that the proposed map was refused, or that a newer map has followed it. `newest` is the newest chosen map.
  /// If it names another leader, this leader stops proposing.
  void on_refused(ClusterMapPtr newest, Instant now, LeaderActions& effects);
  /// Sends maps and orders again if they have had no result. Call this at least every lease::tick_interval.
  void on_tick(Instant now, LeaderActions& effects);

  /// Until `resume`, this node gets no copies, because it is about to leave or stop.
  void expect_departure(Instant now) noexcept {
    is_departing_ = true;
    wants_to_depart_until_ = now + lease_;
  }
  /// Stops proposing maps until `resume`, so that another member can lead. A change of voters that has begun is still
  /// completed.
  void resign();
  void resume(Instant now, LeaderActions& effects);
  bool has_resigned() const noexcept { return resigned_; }
  bool is_proposing() const noexcept;
  /// The median of the members' longest recent waits for a sync.
  Duration sync_median() const noexcept { return std::chrono::milliseconds(exclusions_.sync_median_ms()); }
  /// True if this leader has excluded itself. Another member should lead then: a sick leader blames healthy members.
  bool is_excluded() const { return exclusions_.contains(self_); }
  /// True if another member should lead. A damaged sole voter could otherwise never be replaced.
  bool is_unfit(Instant now) const {
    return is_excluded() || (members_.of(self_).is_damaged() && !successors(now).empty());
  }
  /// The time at which `on_tick` may have work, even without a new event.
  std::optional<Instant> look_again_at() const noexcept {
    return is_advance_deferred_ ? next_advance_ : moves_.retry_at();
  }
  /// True if another living member is leaving or asks to leave.
  bool has_leaves(Instant now) const;
  /// The other members that can become the leader, the best first. Members that have ever asked this leader for a leave
  /// come last. Among equals, voters come first, and then members that have the newest map.
  std::vector<NodeId> successors(Instant now) const;

  /// Answers every waiting call with Errc::not_applied and `try_later`.
  void stop(LeaderActions& effects);

  ClusterStatistics statistics(Instant now) const;

 private:
  std::vector<JoinLeaveProgress> operations(Instant now) const;
  void advance_clock(Instant now);
  void note_condition(const NodeRecord& node, Instant now);
  void note_news() noexcept { has_news_ = must_check_orders_ = true; }
  LeaderContext context(Instant now, LeaderActions& effects);
  void survey_members(const LeaderContext& at);
  /// Handles the report in a heartbeat.
  void take_report(const wire::Call& call, TrackedMember& member, Instant now);
  LeaderContext begin_call(wire::CallKind kind, Ticket ticket, NodeId node, Instant now, LeaderActions& effects);
  /// True for every node of the map, and for a node that has asked to join.
  bool is_known(NodeId node) const;
  bool holds_lease(Instant now) const noexcept { return now < lease_until_; }
  /// True if the proposed map does not list the node, or lists it as down. The node then gets no lease until the result
  /// of the proposal is known.
  bool is_down_in_proposal(NodeId node) const;
  wire::LeaseGrant grant(NodeId node, const wire::LeaseRequest& ask, bool may_grant, Instant now);
  void update_exclusions(Instant now, LeaderActions& effects);
  void adopt(ClusterMapPtr map, Instant now, LeaderActions& effects);
  void remove_replaced(MapChange& change) const;
  void advance(Instant now, LeaderActions& effects);
  bool is_draining(NodeId node, Instant now) const;
  std::set<NodeId> ineligible(Instant now) const;
  bool may_propose(Instant now) const noexcept;
  void propose(const LeaderContext& at);
  void change_all(const LeaderContext& at, MapChange& change);
  void change_states(const LeaderContext& at, MapChange& change) const;
  bool keeps_vote(const NodeRecord& node, const ClusterMap& next) const;
  void change_voters(const LeaderContext& at, MapChange& change) const;
  void order(Instant now, LeaderActions& effects);
  bool is_quiet(const LeaderContext& at) const;

  NodeId self_;
  Duration lease_;
  Duration return_patience_;
  ClusterMapPtr map_;       ///< the newest chosen map
  ClusterMapPtr proposal_;  ///< the proposed map, or null
  bool resigned_ = false;
  bool is_departing_ = false;
  /// Outlasts `resume`, so that other stopping members do not wait for a leader that finds no successor.
  Instant wants_to_depart_until_{Duration::min()};
  bool has_news_ = true;              ///< something has changed since the last proposal; a new one may be due
  bool must_check_orders_ = true;     ///< something has changed since the last orders
  bool is_advance_deferred_ = false;  ///< `advance` was skipped, and must run at `next_advance_`
  Instant next_advance_{Duration::min()};
  Instant lease_until_{Duration::min()};  ///< the end of the leader's own lease
  lease::LeaseTable grants_;
  MemberTracker members_;
  ConditionList conditions_;
  Exclusions exclusions_;
  DiskRelief relief_;
  TableUse use_ = TableUse::unused;  ///< merged from all reports, also those of former members
  bool lacks_reports_ = true;
  WaitingCalls waiting_;
  JoinRequests joins_;
  LeaveRequests leaves_;
  ForgetRequests forgets_;
  ProtocolGate protocol_;
  CopyChanges copies_;
  MoveDriver moves_;
  MoveMeter move_meter_{lease_};
  RoomOutlook outlook_;
  SuspectPartitions suspects_{return_patience_, forgets_};
  EligibleTakeover takeover_;
  Replacements replacements_{return_patience_};
  Instant cluster_time_zero_;
  // For the answers to heartbeats, as of the last tick.
  std::vector<Warning> warnings_;  ///< besides those about room
  std::vector<CopyFault> copy_faults_;
  ScrubRequest scrub_request_ = 0;
  std::vector<NodeId> draining_;  ///< see MembershipView
};

}  // namespace dht::cluster
