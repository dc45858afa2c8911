#include "request_run.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "staged_run.h"

namespace dht::testing::simulation {
namespace {

class RequestRun : StagedRun {
 public:
  explicit RequestRun(const SimulationOptions& options) : StagedRun(options, 3) {
    trace_.line("requests: {} nodes{}, {} keys", roles_.size(), is_durable_ ? " with disks" : "", values_.size());
  }
  RequestRun(const RequestRun&) = delete;
  RequestRun& operator=(const RequestRun&) = delete;
  /// A node that stops calls its handlers, which use this object.
  ~RequestRun() { stop_all(); }

  SimulationReport run() {
    start_together();
    for (std::size_t left = dice_.between(2, 4); left > 0 && findings_.empty(); --left) {
      change_table();
      has_faults_ = dice_.percent(65);
      enter(dice_.pick(states()));
      send_requests(draw_kind());
      read_table();
    }
    return finish();
  }

  RequestTour tour() {
    RequestTour result;
    start_together();
    change_table();
    for (const State& state : states()) {
      for (std::size_t kind = 0; kind < kKindNames.size(); ++kind) {
        if (visit(state, static_cast<Kind>(kind))) ++result.kinds_by_state[state.name];
      }
    }
    result.report = finish();
    return result;
  }

 private:
  /// The recovery is the last, so that a draw can leave it out.
  enum class Kind : std::uint8_t { join, join_nobody, leave, leave_if_it_fits, leave_for_good, step_aside, recover };
  static constexpr std::array<std::string_view, 7> kKindNames{
      "join", "join_nobody", "leave", "leave_if_it_fits", "leave_for_good", "step_aside", "recover"};

  struct State {
    std::string_view name;
    bool (RequestRun::*enter)();  ///< returns false if the subject may be in another state
  };

  struct Sent {
    std::size_t place = 0;
    Kind kind = Kind::join;
    bool is_answered = false;
  };

  /// What the requests to a process oblige its program to do.
  struct Duties {
    bool leaves_for_good = false;
    bool is_drained = false;
  };

  static std::string_view name_of(Kind kind) { return kKindNames.at(static_cast<std::size_t>(kind)); }

  std::vector<State> states() const {
    std::vector<State> found{{"bootstrapping", &RequestRun::enter_bootstrapping},
                             {"member", &RequestRun::enter_member},
                             {"leader", &RequestRun::enter_leader},
                             {"joining", &RequestRun::enter_joining},
                             {"leaving", &RequestRun::enter_leaving},
                             {"draining", &RequestRun::enter_draining},
                             {"drained", &RequestRun::enter_drained},
                             {"force-removed", &RequestRun::enter_force_removed},
                             {"left", &RequestRun::enter_left},
                             {"recovering", &RequestRun::enter_recovering}};
    if (!is_durable_) return found;
    found.push_back({"checking", &RequestRun::enter_checking});
    found.push_back({"ended", &RequestRun::enter_ended});
    found.push_back({"rejoining", &RequestRun::enter_rejoining});
    return found;
  }

  /// Returns true if a request of this kind has reached a node that was certainly in `state`.
  bool visit(const State& state, Kind kind) {
    if (kind == Kind::recover && state.enter == &RequestRun::enter_bootstrapping) return false;
    for (int attempts = 20; attempts > 0 && findings_.empty(); --attempts) {
      const bool is_in_state = enter(state);
      send(subject_, kind);
      end_stage();
      if (is_in_state) return true;
    }
    return false;
  }

  /// Begins a stage: picks its subject, and brings that node into `state`.
  bool enter(const State& state) {
    const bool leads =
        state.enter == &RequestRun::enter_leader || (state.enter == &RequestRun::enter_recovering && !is_durable_);
    subject_ = leads ? leader() : dice_.pick(all(Role::member));
    roles_[subject_] = Role::moving;
    host_ = dice_.pick(all(Role::member));
    trace_.line("node{} enters the state \"{}\"", subject_, state.name);
    return (this->*state.enter)();
  }

  void send_requests(Kind kind) {
    for (std::size_t left = dice_.between(1, 4); left > 0; --left) {
      send(subject_, kind);
      put_new_key();
      if (dice_.percent(50)) transactions_.burst();
      if (dice_.percent(60)) run_up_to(std::chrono::milliseconds(20));
      if (has_faults_ && dice_.percent(70)) inject_fault();
      if (dice_.percent(40)) run_up_to(kLongestPause / 3);
      if (dice_.percent(75)) kind = draw_kind();
    }
    end_stage();
  }

  /// Makes all nodes ordinary members again.
  void end_stage() {
    if (has_faults_) end_faults();
    await_answers();
    for (const std::size_t place : all(Role::moving))
      restart_if_due(place);
    bring_all_home();
  }

  SimulationReport finish() {
    if (findings_.empty()) grow_and_shrink();
    read_table();
    for (const std::string& key : std::exchange(acknowledged_, {}))
      read(dice_.pick(all(Role::member)), key, key);
    finish_transactions();
    stop_all();
    return report();
  }

  // The states.

  bool enter_bootstrapping() {
    repeat("a last leave", [this] { return cluster_.leave_for_good(subject_); });
    cluster_.stop(subject_);
    if (is_durable_) cluster_.disk(subject_).wipe();
    start(subject_);
    linger();
    return !subject().has_cluster();
  }

  bool enter_checking() {
    crash_and_start(subject_);
    return linger();
  }

  /// The node ends because it finds that its directory is stale.
  bool enter_ended() {
    SimulatedDisk snapshot(dice_.roll());
    snapshot.copy_from(cluster_.disk(subject_));
    run_for(kLongestPause / 10);
    cluster_.crash(subject_);
    cluster_.disk(subject_).copy_from(snapshot);
    start(subject_);
    return await("a stale directory is not recognized", [this] { return subject().may_start_again(); });
  }

  bool enter_rejoining() {
    enter_ended();
    restart_if_due(subject_);
    return linger();
  }

  bool enter_member() { return subject_ != leader(); }
  bool enter_leader() { return subject_ == leader(); }
  bool enter_joining() { return enter_left() && begin(Kind::join); }
  bool enter_leaving() { return begin(Kind::leave); }
  bool enter_draining() { return begin(Kind::step_aside); }

  bool enter_drained() {
    send(subject_, Kind::step_aside);
    await_answers();
    return duties_[subject_].is_drained;
  }

  /// The node may not know of its removal yet. A cut counts as a fault even after its end, because the attempts to
  /// connect that began during the cut still fail.
  bool enter_force_removed() {
    has_faults_ ? cut_from_members(subject_) : cluster_.pause(subject_);
    run_for(kLongestPause / 6);
    repeat("a forced removal", [this] { return cluster_.forget(host_, subject().name()); });
    has_faults_ ? heal() : cluster_.resume(subject_);
    if (dice_.percent(50)) run_up_to(kLongestPause / 10);
    return true;
  }

  bool enter_left() {
    repeat("a leave", [this] { return cluster_.leave(subject_); });
    return subject().has_left();
  }

  /// Only the leader, or a node without a lease, asks the others before it refuses a recovery.
  bool enter_recovering() {
    has_faults_ = false;
    if (is_durable_ && subject_ != leader()) crash_and_start(subject_);
    const Sent& recovery = send(subject_, Kind::recover);
    cluster_.run_for(std::chrono::microseconds(1));
    return !recovery.is_answered;
  }

  /// Returns true if the request is still in flight.
  bool begin(Kind kind) {
    const Sent& request = send(subject_, kind);
    linger();
    return !request.is_answered;
  }

  /// Lets the subject advance in its state. Returns true if it cannot have heard from a member meanwhile.
  bool linger() {
    if (dice_.percent(50)) return true;
    const bool is_cut_off = has_faults_ && dice_.percent(50);
    if (is_cut_off) cut_from_members(subject_);
    run_up_to(is_cut_off ? kLongestPause / 10 : std::chrono::milliseconds(10));
    return is_cut_off;
  }

  // The requests.

  /// Beside a fault, or at a bootstrapping node, a recovery would make a second cluster.
  Kind draw_kind() {
    const bool refuses_recovery = !has_faults_ && subject().has_cluster();
    return refuses_recovery && dice_.percent(30) ? Kind::recover : draw_move();
  }

  Kind draw_move() { return static_cast<Kind>(dice_.below(kKindNames.size() - 1)); }

  const Sent& send(std::size_t place, Kind kind) {
    trace_.line("node{} is asked to {}", place, name_of(kind));
    sent_.push_back({.place = place, .kind = kind});
    Sent& request = sent_.back();
    if (kind == Kind::leave_for_good) duties_[place].leaves_for_good = true;
    Node& node = cluster_.node(place);
    const bool must_fail = kind == Kind::join_nobody || node.may_start_again();
    call(node, kind, [this, &request, must_fail](const Status& status) { on_answer(request, must_fail, status); });
    return request;
  }

  void call(Node& node, Kind kind, StatusHandler handler) {
    switch (kind) {
      case Kind::join:
        return node.join(to_string(cluster_.address(host_)), std::move(handler));
      case Kind::join_nobody:
        return node.join("nobody:9876", std::move(handler));
      case Kind::leave:
        return node.leave(std::move(handler));
      case Kind::leave_if_it_fits:
        return node.leave_if_it_fits(std::move(handler));
      case Kind::leave_for_good:
        return node.leave_for_good(std::move(handler));
      case Kind::step_aside:
        return node.step_aside(std::move(handler));
      case Kind::recover:
        return node.recover(std::move(handler));
    }
  }

  static std::string label(const Sent& request) {
    return fmt::format("the {} of node{}", name_of(request.kind), request.place);
  }

  void on_answer(Sent& request, bool must_fail, const Status& status) {
    trace_.line("{} has {}: {}", label(request), status ? "failed" : "succeeded", status.message);
    if (std::exchange(request.is_answered, true)) findings_.add("answered once", label(request) + " has two answers");
    if (status) return;
    // A recovery makes a node that has left a cluster of its own. The check of the effect refuses any other success.
    if (must_fail) findings_.add("lawful answers", label(request) + " has succeeded");
    if (request.kind == Kind::step_aside) {
      duties_[request.place].is_drained = true;
    } else if (cluster_.is_running(request.place) && is_at_home(request.place) != (request.kind == Kind::join)) {
      findings_.add("lawful answers", label(request) + " has succeeded without its effect");
    }
  }

  void await_answers() {
    for (const Sent& request : sent_) {
      if (!request.is_answered) await(label(request) + " is not answered", [&] { return request.is_answered; });
    }
  }

  void put_new_key() {
    if (values_.empty()) return;
    const std::string key = fmt::format("beside{}", sent_.size());
    cluster_.table(host_).put(key, key, {}, [this, key](std::error_code error, const WriteResult&) {
      if (!error) acknowledged_.push_back(key);
    });
  }

  // The faults.

  void inject_fault() {
    const std::size_t place = dice_.pick<std::size_t>({subject_, leader(), dice_.below(roles_.size())});
    switch (dice_.below(is_durable_ ? 6 : 4)) {
      case 0:
        return cut_from_members(subject_);
      case 1:
        return cut_from_members(place);
      case 2:
        if (place == subject_) return;
        trace_.line("node{} does not hear node{}", subject_, place);
        return cluster_.network().cut_one_way(cluster_.address(place), cluster_.address(subject_));
      case 3:
        if (cluster_.is_paused(place)) return;
        trace_.line("node{} is paused", place);
        return cluster_.pause(place);
      case 4:
        return crash_and_start(place);
      default:
        if (place == host_) return;
        roles_[place] = Role::moving;
        send(place, draw_move());
    }
  }

  void end_faults() {
    run_for(dice_.between(Duration{0}, kLongestPause / 2));
    for (std::size_t place = 0; place < roles_.size(); ++place) {
      if (cluster_.is_paused(place)) cluster_.resume(place);
    }
    heal();
  }

  void crash_and_start(std::size_t place) {
    trace_.line("node{} crashes", place);
    cluster_.crash(place);
    start(place);
  }

  // The operator.

  void start(std::size_t place) {
    trace_.line("node{} starts", place);
    duties_.erase(place);
    owners_.note_restart(place);
    cluster_.restart(place);
  }

  /// All other processes keep running, because a restart would hide what a failed request has left behind.
  void restart_if_due(std::size_t place) {
    const Duties duties = duties_[place];
    if (!duties.is_drained && !duties.leaves_for_good && !cluster_.node(place).may_start_again()) return;
    if (!is_durable_ && !duties.is_drained) repeat("a last leave", [&] { return cluster_.leave_for_good(place); });
    if (!is_durable_ && duties.is_drained && has_faults_) ended_with_copies_ = cluster_.node(place).id();
    cluster_.stop(place);
    start(place);
  }

  /// A drained node in memory loses its copies, as in a crash. After another member's fault these may be the last ones.
  /// With a minimum of two copies a former backup has all writes, so nothing may be lost.
  void accept_loss_of_last_copies() {
    const ClusterMapPtr map = cluster_.node(host_).map();
    const auto is_lost = [this](const PartitionRecord& record) {
      return record.primary == ended_with_copies_ && record.backups.empty();
    };
    if (std::ranges::none_of(map->partitions, is_lost)) return;
    const std::string name = map->find(std::exchange(ended_with_copies_, {}))->name;
    const Instant asked_at = cluster_.timeline().now();
    repeat("a forced removal", [&] { return cluster_.force_forget(host_, name); });
    findings_.record(Cause::forced_forget);
    if (map->copies.minimum > 1) return;
    findings_.record(cause_of_low_minimum(map->copies));
    findings_.excuse(Excuse::loss_after_forget);
    transactions_.excuse(asked_at, cluster_.timeline().now());
    acknowledged_.clear();
    change_table();
  }

  /// A node may still leave after its leave has failed, so the operator repeats the joins until all is at rest.
  void bring_all_home() {
    if (has_faults_) run_for(kLongestPause / 10);
    const Places moving = all(Role::moving);
    Places everyone = all(Role::member);
    everyone.append_range(moving);
    await("the cluster does not come to rest with all its nodes", [&] {
      if (!std::ranges::all_of(sent_, &Sent::is_answered)) return false;
      accept_loss_of_last_copies();
      for (const std::size_t place : moving) {
        if (!is_at_home(place) && cluster_.node(place).has_cluster()) send(place, Kind::join);
      }
      return is_at_rest(everyone);
    });
    std::ranges::fill(roles_, Role::member);
  }

  /// The leader leaves and returns, so that a second leader must admit a node, too.
  void grow_and_shrink() {
    trace_.line("a new node starts");
    roles_.push_back(Role::moving);
    const std::size_t newcomer = cluster_.add_node();
    end_move(newcomer, Role::member);
    const std::size_t former_leader = leader();
    remove(former_leader);
    roles_[former_leader] = Role::moving;
    repeat("a join", [&] { return cluster_.join(former_leader, dice_.pick(all(Role::member))); });
    end_move(former_leader, Role::member);
    remove(subject_);
  }

  void remove(std::size_t place) {
    trace_.line("node{} leaves", place);
    roles_[place] = Role::moving;
    repeat("a leave", [&] { return cluster_.leave(place); });
    end_move(place, Role::leaver);
  }

  void stop_all() {
    for (std::size_t place = 0; place < cluster_.size(); ++place) {
      if (cluster_.is_running(place)) cluster_.stop(place);
    }
    cluster_.run_for(kStep);  // destroys the crashed processes
  }

  void run_up_to(Duration longest) { run_for(dice_.any_scale(std::chrono::microseconds(100), longest)); }

  Node& subject() { return cluster_.node(subject_); }

  /// The leader in the host's map, or the host if that node no longer exists.
  std::size_t leader() {
    for (std::size_t place = 0; place < cluster_.size(); ++place) {
      if (cluster_.node(place).id() == cluster_.node(host_).map()->leader) return place;
    }
    return host_;
  }

  std::size_t subject_ = 0;               ///< the node that gets the requests of this stage
  std::size_t host_ = 0;                  ///< a member that gets no request in this stage; joins and puts go through it
  bool has_faults_ = false;               ///< in this stage
  NodeId ended_with_copies_;              ///< a node in memory that has drained beside a fault
  std::deque<Sent> sent_;                 ///< handlers refer to the elements
  std::map<std::size_t, Duties> duties_;  ///< by place
  std::vector<std::string> acknowledged_;  ///< keys that were put beside the requests; each is its own value
};

}  // namespace

SimulationReport simulate_requests(const SimulationOptions& options) { return RequestRun(options).run(); }

RequestTour tour_requests(const SimulationOptions& options) { return RequestRun(options).tour(); }

}  // namespace dht::testing::simulation
