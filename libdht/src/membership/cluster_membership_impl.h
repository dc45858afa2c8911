// ClusterMembership: the default membership of a node. It owns the parts, and executes what its Lifecycle decides.
// membership_requests.cc takes the requests of the node's user, and membership_calls.cc the calls of other nodes.
//
// Thread rule: see dht/membership.h. Private functions except `take` and `request` run on the strand, which runs no
// task after `stop`.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include <dht/membership.h>

#include "membership/bootstrap/cluster_search.h"
#include "membership/bootstrap/restart_greeter.h"
#include "membership/drivers/change_requests.h"
#include "membership/drivers/heartbeats.h"
#include "membership/drivers/leader_driver.h"
#include "membership/drivers/statistics_requests.h"
#include "membership/drivers/voter_driver.h"
#include "membership/join/join_procedure.h"
#include "membership/join/leave_procedure.h"
#include "membership/join/rejoin_procedure.h"
#include "membership/member/local_member.h"
#include "membership/recovery/directory_check.h"
#include "membership/recovery/directory_replacement.h"
#include "membership/recovery/majority_loss_recovery.h"
#include "membership/recovery/possible_loss.h"
#include "membership/recovery/roll_call.h"
#include "wire/message_type.h"

namespace dht::cluster {

class ClusterMembership final : public Membership {
 public:
  ClusterMembership(MemberOptions options, Scheduler& scheduler, Transport& transport);

  void start(MembershipCallbacks& client) override {
    member_.data().attach(client);
    on_strand([this] { begin(); });
  }

  void stop() override;
  void fall_silent() override;

  ClusterMapPtr map() const override { return member_.map(); }
  MembershipOrigin origin() const override {
    const std::optional<StoredMembership>& past = member_.options().past;
    return {.has_cluster = !view().search,
            .is_restored = member_.has_past(),
            .has_left = past && past->has_left,
            .keeps_table = past && past->has_left && past->keeps_table,
            .may_be_greeted = !past && member_.options().join.empty(),
            .is_misplaced = starts_misplaced_};
  }
  MembershipView view() const override {
    MembershipView view = member_.view();
    heartbeats_.symptoms().add_to(view);
    search_.add_to(view);
    if (view.outage.empty()) view.outage = roll_call_.outage();
    if (view.outage.empty()) view.outage = member_.identity().filter.outage();
    view.possible_loss = possible_loss_.text();
    if (view.possible_loss.empty()) view.possible_loss = member_.identity().filter.outage();
    return view;
  }
  bool may_serve(Instant now) const override {
    return heartbeats_.may_serve(now) && !search_.cluster_watch().refuses_requests();
  }
  Instant lease_until(Instant) const override { return heartbeats_.lease_until(); }
  Instant reserve_lease(Instant now, Instant until) override { return heartbeats_.reserve_lease(now, until); }
  ClusterTime cluster_time(Instant now) const override {
    return member_.clock().cluster_time(now, std::max(heartbeats_.lease_since(), search_.cluster_watch().resumed_at()));
  }

  void report_within(Duration time) override {
    on_strand([this, time] { heartbeats_.send_within(time); });
  }

  void when_map_is_stored(Function<void()> then) override {
    on_strand([this, then = std::move(then)]() mutable {
      member_.store().when_durable([this, then = std::move(then)]() mutable {
        member_.data().notify([then = std::move(then)](MembershipCallbacks&) mutable { then(); });
      });
    });
  }

  void heard_of(ClusterId cluster, Revision revision) override {
    on_strand([this, cluster, revision] {
      for (const ClusterMapPtr& known : {member_.map(), member_.target()}) {
        if (known && known->cluster == cluster && revision > known->revision) return heartbeats_.send_soon();
      }
    });
  }

  void join(std::vector<NamedAddress> peers, JoinGoal goal, StatusHandler handler) override {
    take({.kind = MemberRequest::join, .peers = std::move(peers), .goal = goal}, std::move(handler));
  }
  void leave(StatusHandler handler) override { take({MemberRequest::leave}, std::move(handler)); }
  void leave_if_it_fits(StatusHandler handler) override {
    take({.kind = MemberRequest::leave, .checks_room = true}, std::move(handler));
  }
  void leave_for_good(StatusHandler handler) override {
    take({.kind = MemberRequest::leave, .is_for_good = true}, std::move(handler));
  }
  void step_aside(StatusHandler handler) override { take({MemberRequest::step_aside}, std::move(handler)); }
  void recover(StatusHandler handler) override { take({MemberRequest::recover}, std::move(handler)); }
  void forget(std::string names, StatusHandler handler) override {
    take({.change = ForgetMembers{std::move(names)}}, std::move(handler));
  }
  void force_forget(std::string names, StatusHandler handler) override {
    take({.change = ForgetMembers{std::move(names), /*is_forced=*/true}}, std::move(handler));
  }
  void raise_protocol(StatusHandler handler) override { take({.change = RaiseProtocol{}}, std::move(handler)); }
  void set_copies(CopyCounts counts, StatusHandler handler) override { take({.change = counts}, std::move(handler)); }
  void fetch_statistics(StatisticsHandler handler) override {
    if (!may_serve(member_.scheduler().now())) return handler(Errc::unreachable, nullptr);
    statistics_.add(member_.data().for_user(std::move(handler)));
  }

  void on_request(const LinkInfo& from, std::uint16_t type, std::string payload) override;
  void on_reply(const Peer&, std::uint16_t type, std::string payload) override {
    if (!has_ended() && type == static_cast<std::uint16_t>(wire::MessageType::answer))
      member_.calls().on_answer(payload);
  }
  void on_broken(const Peer& peer, ConnectionId connection, std::error_code reason) override {
    search_.on_broken(peer);
    greeter_.on_broken(peer);
    member_.calls().on_broken(connection, reason);
  }

 private:
  /// A request of the user, or of a part of this membership.
  struct Request {
    MemberRequest kind = MemberRequest::change;
    std::vector<NamedAddress> peers{};
    JoinGoal goal = JoinGoal::one_peer;
    ClusterId found_table{};  ///< set for a join that no user has asked for
    bool checks_room = false;
    bool is_for_good = false;
    ClusterMapPtr base{};  ///< set for a recovery that the RollCall asks for
    ClusterChange change{};
    StatusHandler handler{};
  };
  /// What the actions need to know about their event.
  struct Cause {
    ClusterMapPtr map{};
    std::string reason{};  ///< for the log
    Status result{};       ///< of the running request
  };

  void on_strand(Function<void()> task) { member_.scheduler().post(std::move(task)); }
  MembershipParts parts() { return {member_, voter_, leader_, leader_calls_, heartbeats_, lifecycle_}; }
  /// For a node that has left.
  bool serves_old_copy() { return !member_.options().refuses_after_leave || member_.store().keeps_table(); }
  bool has_ended() const noexcept { return lifecycle_.is_in(MemberState::ended); }

  /// Passes `event` to the Lifecycle, and executes the actions. These may cause further events.
  void step(MemberEvent event, const Cause& cause);
  void step(MemberEvent event) { step(event, {}); }
  void execute(MemberAction action, const Cause& cause);
  void begin();
  void begin_new_node();
  void on_checked(DirectoryVerdict verdict, const DirectoryEvidence& evidence);
  void examine_recovery(const ClusterMapPtr& map);
  /// Stores a new node id and stops serving, because the cluster expects other copies than the stored ones. The next
  /// process of this node joins as a new member, with the stored copies.
  void renew(const ClusterMapPtr& map, const std::string& reason);
  /// Stops serving and sending until this process ends: the process cannot use its data directory.
  void end_unusable(std::string sentence, bool may_start_again);
  void end_as_crashed(const std::string& sentence);
  void on_superseded();
  void tick();
  void learn_map(const ClusterMapPtr& map);
  void on_adopted();
  void lead(std::uint64_t leader_term);
  void on_elected(const ClusterMapPtr& map, Duration wait);
  void on_forgotten();
  void go_alone(const std::string& reason);
  void join_by_itself(const Address& peer, ClusterId table, StatusHandler done);
  /// Makes a node that refuses its clients serve the table that it has.
  void settle_alone(StatusHandler done);
  /// Ends a leave on request from the cluster of `left`: no member file must lead this node back.
  void forget_cluster(const ClusterMap& left, Function<void()> then);

  /// Like `request`, for a request of the user.
  void take(Request asked, StatusHandler handler) {
    asked.handler = member_.data().for_user(std::move(handler));
    request(std::move(asked));
  }
  void request(Request request);
  std::vector<Request> take_requests();
  /// Answers all requests with `status`, and refuses new ones from now on.
  void end_requests(const Status& status);
  void begin_requests();
  void begin(Request request);
  void start_procedure(const Request& request);
  /// Ends the running request, which has begun in the cluster `from`.
  void on_finished(const ClusterMap& from, const Status& status);
  void answer_running(const Status& status);
  /// Recovers the cluster from `verdict.base`, then removes the members in `verdict.ended`.
  void recover_without(const RollCallVerdict& verdict);
  void give_up(std::vector<NodeId> ended);
  void log_result(const Request& request, const Status& status, bool has_moved);

  void answer_call(const LinkInfo& from, wire::Call call, LeaderDriver::Answerer answer);
  void admit(wire::Call join, LeaderDriver::Answerer answer);
  void call_back(const LinkInfo& from, wire::Call call, LeaderDriver::Answerer answer);
  wire::Answer greet(const wire::Call& call);
  void on_push(const wire::Call& call, LeaderDriver::Answerer answer);

  LocalMember member_;
  Lifecycle lifecycle_{member_.options().past, !member_.options().join.empty()};
  VoterDriver voter_;
  LeaderDriver leader_{member_, voter_};
  LeaderCalls leader_calls_{member_, leader_};
  Heartbeats heartbeats_;
  StatisticsRequests statistics_{member_, leader_};
  JoinProcedure join_{parts()};
  LeaveProcedure leave_{parts()};
  MajorityLossRecovery recovery_{parts()};
  DirectoryCheck check_;
  RejoinProcedure rejoin_{parts()};
  ClusterSearch search_;
  const bool starts_misplaced_ = search_.is_waiting() || member_.store().refused_for();
  RestartGreeter greeter_{parts()};
  RollCall roll_call_;
  PossibleLoss possible_loss_{member_};
  DirectoryReplacement replacement_{member_, search_.peers(),
                                    [this](const std::string& message) { search_.publish(message, {}); },
                                    [this](const std::string& message) { end_unusable(message, true); }};
  ChangeRequests changes_{member_, leader_calls_};
  Survey newcomers_{member_};
  bool has_advised_ = false;   ///< the log has told the user to start this node with a `join` list
  std::mutex requests_mutex_;  ///< guards the next two fields
  bool takes_requests_ = true;
  std::vector<Request> requests_;  ///< new and waiting requests
  std::vector<Request> running_;   ///< the running request, and the requests that share its result
  std::string logged_failure_;
  std::unique_ptr<Scheduler::Timer> tick_timer_;
  Instant tick_due_ = member_.scheduler().now();
};

}  // namespace dht::cluster
