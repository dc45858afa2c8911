// ClusterMembership: the default membership of a node. It passes messages to its parts, and the requests of the node's
// user to the procedures (join, leave, recover).
//
// Thread rule: see dht/membership.h. Private functions except `take` and `request` run on the strand, which runs no
// task after `stop`.
#pragma once

#include <algorithm>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include <dht/membership.h>

#include "membership/bootstrap/cluster_search.h"
#include "membership/cluster_membership.h"
#include "membership/copy_requests.h"
#include "membership/drivers/heartbeats.h"
#include "membership/drivers/leader_driver.h"
#include "membership/drivers/statistics_requests.h"
#include "membership/drivers/voter_driver.h"
#include "membership/join/join_procedure.h"
#include "membership/join/leave_procedure.h"
#include "membership/join/rejoin_procedure.h"
#include "membership/local_member.h"
#include "membership/recovery/directory_check.h"
#include "membership/recovery/majority_loss_recovery.h"
#include "membership/recovery/possible_loss.h"
#include "membership/recovery/roll_call.h"
#include "wire/message_type.h"

namespace dht::cluster {

class ClusterMembership final : public Membership {
 public:
  ClusterMembership(MemberOptions options, Scheduler& scheduler, Transport& transport)
      : member_(std::move(options), scheduler, transport),
        voter_(member_, [this](const ClusterMapPtr& map, Duration wait) { on_elected(map, wait); }),
        leader_(member_, voter_),
        heartbeats_(
            member_, leader_, [this](const ClusterMapPtr& map) { learn_map(map); }, [this] { tick(); },
            [this] { on_superseded(); }),
        join_(parts()),
        leave_(parts()),
        recovery_(parts()),
        check_(member_, voter_),
        rejoin_(parts()),
        search_(
            parts(),
            [this](const Address& peer, ClusterId table, StatusHandler done) {
              request({.kind = Request::Kind::join,
                       .peers = {{.address = peer}},
                       .found_table = table,
                       .handler = std::move(done)});
            },
            [this] { return !join_handlers_.empty() || is_leaving() || !recovery_handlers_.empty(); }),
        roll_call_(
            parts(), [this] { return may_call_roll(); }, [this](const ClusterMapPtr& map) { learn_map(map); },
            [this](const ClusterMapPtr& base, std::vector<NodeId> ended) {
              recover_without(*base, std::move(ended));
            }) {
    member_.set_ask_self([this](wire::Call call, LocalMember::AnswerHandler answer) {
      leader_.on_call(std::move(call), std::move(answer));
    });
    member_.set_map_handlers([this] { on_adopted(); }, [this] { on_forgotten(); });
    // A lease shows that the leader has this process as the member, whatever another node remembers.
    member_.filter().set_replaced_handler([this] {
      if (!heartbeats_.holds_lease() && !is_unsettled()) on_superseded();
    });
  }

  void start(MembershipCallbacks& client) override {
    member_.set_client(client);
    on_strand([this] { begin(); });
  }

  void stop() override;
  void fall_silent() override;

  ClusterMapPtr map() const override { return member_.map(); }
  MembershipOrigin origin() const override {
    return {.has_cluster = !view().search,
            .is_restored = member_.has_past(),
            .has_left = member_.has_past() && member_.options().past->has_left};
  }
  MembershipView view() const override {
    MembershipView view = member_.view();
    heartbeats_.symptoms().add_to(view);
    search_.add_to(view);
    if (view.outage.empty()) view.outage = roll_call_.outage();
    view.possible_loss = possible_loss_.text();
    return view;
  }
  bool may_serve(Instant now) const override {
    return heartbeats_.may_serve(now) && !search_.cluster_watch().refuses_requests();
  }
  Instant lease_until(Instant) const override { return heartbeats_.lease_until(); }
  ClusterTime cluster_time(Instant now) const override {
    return member_.cluster_time(now, std::max(heartbeats_.lease_since(), search_.cluster_watch().resumed_at()));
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
    take({.kind = Request::Kind::join, .peers = std::move(peers), .goal = goal, .handler = std::move(handler)});
  }
  void leave(StatusHandler handler) override { take({.kind = Request::Kind::leave, .handler = std::move(handler)}); }
  void leave_if_it_fits(StatusHandler handler) override {
    take({.kind = Request::Kind::leave_if_it_fits, .handler = std::move(handler)});
  }
  void leave_for_good(StatusHandler handler) override {
    take({.kind = Request::Kind::leave_for_good, .handler = std::move(handler)});
  }
  void step_aside(StatusHandler handler) override {
    take({.kind = Request::Kind::step_aside, .handler = std::move(handler)});
  }
  void forget(std::string names, StatusHandler handler) override {
    take({.kind = Request::Kind::forget, .names = std::move(names), .handler = std::move(handler)});
  }
  void recover(StatusHandler handler) override {
    take({.kind = Request::Kind::recover, .handler = std::move(handler)});
  }
  void raise_protocol(StatusHandler handler) override {
    take({.kind = Request::Kind::raise_protocol, .handler = std::move(handler)});
  }

  void set_copies(CopyCounts counts, StatusHandler handler) override {
    take({.kind = Request::Kind::set_copies, .counts = counts, .handler = std::move(handler)});
  }
  void fetch_statistics(StatisticsHandler handler) override {
    if (!may_serve(member_.scheduler().now())) return handler(Errc::unreachable, nullptr);
    statistics_.add(member_.data().for_user(std::move(handler)));
  }

  void on_request(const LinkInfo& from, std::uint16_t type, std::string payload) override;
  void on_reply(const Peer&, std::uint16_t type, std::string payload) override {
    if (!is_silent_ && type == static_cast<std::uint16_t>(wire::MessageType::answer))
      member_.calls().on_answer(payload);
  }
  void on_broken(const Peer&, ConnectionId connection, std::error_code reason) override {
    member_.calls().on_broken(connection, reason);
  }

 private:
  void on_strand(Function<void()> task) { member_.scheduler().post(std::move(task)); }

  void begin();
  /// Continues with the stored membership. If the stored map lists this node as a member, first runs the
  /// DirectoryCheck, which passes its result to `on_checked`.
  void check_past();
  void on_checked(const DirectoryCheck::Result& result);
  void go_on();
  void follow_recovery(const ClusterMapPtr& map);
  /// Stores a new node id and stops serving, because the cluster expects other copies than the stored ones. The next
  /// process of this node joins as a new member, with the stored copies.
  void renew(const ClusterMapPtr& map, const std::string& reason);
  /// Stops serving and sending until this process ends: the process cannot use its data directory.
  void end_unusable(std::string sentence, bool may_start_again);
  void end_as_crashed(const std::string& sentence);
  void on_superseded();
  MembershipParts parts() { return {member_, voter_, leader_, heartbeats_}; }

  static void finish(std::vector<StatusHandler>& handlers, const Status& status) {
    for (StatusHandler& handler : std::exchange(handlers, {}))
      handler(status);
  }

  /// A user's request that has not begun yet.
  struct Request {
    enum class Kind {
      join,
      leave,
      leave_if_it_fits,
      leave_for_good,
      step_aside,
      forget,
      recover,
      raise_protocol,
      set_copies
    };
    Kind kind = Kind::join;
    std::vector<NamedAddress> peers{};
    JoinGoal goal = JoinGoal::one_peer;
    ClusterId found_table{};  ///< set for a join that the ClusterSearch asks for
    std::string names{};
    CopyCounts counts{};
    StatusHandler handler{};
  };
  struct Forget {
    std::string names{};
    std::vector<StatusHandler> handlers{};
  };
  /// Like `request`, for a request of the user.
  void take(Request asked) {
    asked.handler = member_.data().for_user(std::move(asked.handler));
    request(std::move(asked));
  }
  void request(Request request);
  std::vector<Request> take_requests();
  /// Answers all requests with `status`, and refuses new ones from now on.
  void end_requests(const Status& status);
  void begin_requests();
  void begin(Request request);
  void begin_join(Request request);
  void begin_leave(Request request);
  void begin_stepping_aside(Request request);
  /// From now on this node joins no cluster, and lets no node join it.
  void close_for_good();
  void begin_forget(Request request);
  void forget_next();
  void begin_recovery(Request request);
  void begin_raising_protocol(Request request);
  bool may_call_roll() const;
  /// Recovers the cluster from `base`, then removes the members in `ended`.
  void recover_without(const ClusterMap& base, std::vector<NodeId> ended);
  void end_recovery(const Status& status);
  void give_up(std::vector<NodeId> ended);

  void log_success(std::string_view line);
  /// Logs a repeated failure only once, because callers may repeat a request many times.
  void log_failure(std::string_view what, const Status& status);
  bool is_leaving() const { return !leave_handlers_.empty() || !aside_handlers_.empty(); }
  /// True while users' requests must wait: this node does not know its cluster yet, or is moving to another one.
  bool is_unsettled() const {
    return is_forgotten_ || is_renewing_ || !recovery_handlers_.empty() || check_.is_running() || rejoin_.is_running();
  }

  void tick();
  void learn_map(const ClusterMapPtr& map);
  void on_adopted();
  void lead(std::uint64_t leader_term);
  void on_elected(const ClusterMapPtr& map, Duration wait);
  void on_forgotten();
  /// Makes this node a cluster of one. `reason` is logged later, so it must be a string literal.
  void go_alone(std::string_view reason);
  void answer_call(const LinkInfo& from, wire::Call call, LeaderDriver::Answerer answer);
  void admit(wire::Call join, LeaderDriver::Answerer answer);
  wire::Answer greet(const wire::Call& hello);
  void on_push(const wire::Call& call, LeaderDriver::Answerer answer);

  LocalMember member_;
  VoterDriver voter_;
  LeaderDriver leader_;
  Heartbeats heartbeats_;
  StatisticsRequests statistics_{member_, leader_};
  JoinProcedure join_;
  LeaveProcedure leave_;
  MajorityLossRecovery recovery_;
  DirectoryCheck check_;
  RejoinProcedure rejoin_;
  ClusterSearch search_;
  RollCall roll_call_;
  PossibleLoss possible_loss_{member_};
  CopyRequests copies_{member_};
  bool stopped_ = false;
  bool is_renewing_ = false;
  bool is_silent_ = false;
  bool leaves_for_good_ = false;  ///< this node is stopping and begins no join any more
  bool is_forgotten_ = false;     ///< this node was removed, and is founding a cluster of one
  bool has_advised_ = false;      ///< the log has told the user to start this node with a `join` list
  std::mutex requests_mutex_;     ///< guards the next two fields
  bool takes_requests_ = true;
  std::vector<Request> requests_;
  std::vector<NamedAddress> joining_peers_;
  JoinGoal joining_goal_ = JoinGoal::one_peer;
  std::vector<StatusHandler> join_handlers_;
  std::vector<StatusHandler> leave_handlers_;
  std::vector<StatusHandler> aside_handlers_;
  std::vector<StatusHandler> recovery_handlers_;
  std::vector<StatusHandler> protocol_handlers_;
  std::deque<Forget> forgets_;  ///< only the first is sent to the leader; the others wait
  std::string logged_failure_;
  std::unique_ptr<Scheduler::Timer> tick_timer_;
  Instant tick_due_ = member_.scheduler().now();
};

}  // namespace dht::cluster
