#include "lifecycle.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "wire/control.h"
#include "wire/message_type.h"

namespace dht::testing::simulation {
namespace {

constexpr Duration kPoll = std::chrono::milliseconds(2);
/// The pause between attempts to leave for good. The node cannot stay: nobody can join it any more. Meanwhile it may
/// find a recovered cluster.
constexpr Duration kAgain = std::chrono::seconds(1);
/// If a join fails in its last step, its message begins like this. All entries were acknowledged before.
constexpr std::string_view kFailedAtLast = "the cluster did not make this node a full member";

}  // namespace

Lifecycle::Lifecycle(OperationRecorder& recorder, Workload& workload, const StorageWatch& storage_watch,
                     const Trace& trace, const Setting& setting, std::uint64_t seed)
    : recorder_(recorder),
      world_(recorder.world()),
      workload_(workload),
      trace_(trace),
      deadline_(setting.deadline),
      is_durable_(setting.durable),
      skips_syncs_(setting.faults.contains(Fault::unsynced)),
      lease_(*setting.node.lease),
      steps_wall_clocks_(setting.faults.contains(Fault::wall_clock)),
      join_entries_(recorder, storage_watch, seed),
      planned_(world_.timeline()) {
  world_.on_unusable([this](std::size_t place) {
    planned_.after(Duration{0}, [this, place, incarnation = world_.incarnation(place)] {
      if (world_.incarnation(place) == incarnation && world_.is_running(place)) end_unusable(place);
    });
  });
}

std::size_t Lifecycle::add() {
  const std::size_t place = world_.add();
  trace_.line("{} starts for the first time", world_.name(place));
  workload_.begin_stay(place);
  return place;
}

void Lifecycle::when_idle(std::size_t place, Function<void()> task) {
  when_idle(place, world_.incarnation(place), std::move(task));
}

void Lifecycle::when_idle(std::size_t place, unsigned incarnation, Function<void()> task) {
  if (world_.incarnation(place) != incarnation) return;
  if (recorder_.under_way(place) == 0 && !world_.cluster().is_paused(place)) return task();
  planned_.after(kPoll, [this, place, incarnation, task = std::move(task)]() mutable {
    when_idle(place, incarnation, std::move(task));
  });
}

void Lifecycle::join(std::size_t place, std::size_t host) {
  world_.set_standing(place, Standing::joining);
  workload_.pause_stay(place);
  when_idle(place, [this, place, host] { pack(place, host); });
}

void Lifecycle::guide(std::size_t place, std::size_t host) {
  const std::pair told(world_.incarnation(place), host);
  const auto [guided, is_first] = guided_.try_emplace(place, told);
  if (!is_first && std::exchange(guided->second, told) == told) return;
  trace_.line("{} is told that its cluster is at {}", world_.name(place), world_.name(host));
  const auto open = open_guides_.emplace(place, world_.incarnation(place));
  // With this goal the node does not follow a host that has left the cluster meanwhile.
  world_.cluster().node(place).join(to_string(world_.cluster().address(host)), JoinGoal::all_peers_patiently,
                                    handler(place, "search for home", [this, place, open](const Status& status) {
                                      open_guides_.erase(open);
                                      trace_.line("{} looked there: {}", world_.name(place),
                                                  status ? status.message : "done");
                                      if (status) guided_.erase(place);
                                    }));
}

void Lifecycle::see(const Address& from, Lane lane, Frame frame) {
  if (lane != Lane::control || frame.type != static_cast<std::uint16_t>(wire::MessageType::call)) return;
  for (auto& [guest, host] : hosts_) {
    // The call of a node that may return can be that of an automatic join.
    if (host.was_found_at_home || world_.cluster().address(guest) != from || may_return(guest)) continue;
    const std::optional<wire::Call> call = wire::decode_call(frame.payload);
    host.was_found_at_home = call && call->kind == wire::CallKind::join && !world_.is_outside(host.place);
  }
}

bool Lifecycle::has_followed_leaver(std::size_t place) {
  const auto found = hosts_.find(place);
  if (found == hosts_.end()) return false;
  const Host& host = found->second;
  const ClusterMapPtr map = world_.cluster().node(place).map();
  return host.was_found_at_home && map->find(host.id) != nullptr && map->table() != world_.newest_map()->table();
}

void Lifecycle::pack(std::size_t place, std::size_t host) {
  // A put might reach the home cluster.
  if (may_return(place)) return ask_to_join(place, host);
  join_entries_.pack(place, workload_.contested_keys(), deadline_, [this, place, host] {
    // Continue outside of the handler of the last put.
    planned_.after(Duration{0}, [this, place, host, incarnation = world_.incarnation(place)] {
      when_idle(place, incarnation, [this, place, host] { ask_to_join(place, host); });
    });
  });
}

void Lifecycle::ask_to_join(std::size_t place, std::size_t host) {
  Node& node = world_.cluster().node(place);
  trace_.line("{} joins {}", world_.name(place), world_.name(host));
  hosts_[place] = {.place = host, .id = world_.id(host)};
  workload_.resume_stay(place);
  const bool is_forced = conflicting_.erase(place) != 0 || join_entries_.has_any(place);
  node.join(to_string(world_.cluster().address(host)), is_forced ? JoinGoal::one_peer_by_force : JoinGoal::one_peer,
            handler(place, "join", [this, place](const Status& status) { on_joined(place, status); }));
}

void Lifecycle::on_joined(std::size_t place, const Status& status) {
  trace_.line("{} joined: {}", world_.name(place), status ? status.message : "done");
  if (!status && has_followed_leaver(place))
    recorder_.findings().add("joins stay at home", world_.name(place) + " has followed its host out of the cluster");
  hosts_.erase(place);
  if (world_.is_at_home(place)) {
    // A restarted node looks for its cluster until a join has succeeded, also if it is removed meanwhile.
    const bool goes_on_looking = status && may_return(place);
    settle(place);
    if (goes_on_looking) returning_[place] = world_.incarnation(place);
  } else if (status) {
    world_.set_standing(place, Standing::alone);
    if (status.code == Errc::conflict) conflicting_.insert(place);
    if (status.message.starts_with(kFailedAtLast)) join_entries_.arrive(place);
    if (!workload_.fail_attempt(place)) begin_anew(place);
  } else {
    trace_.line("{} joined a node that is not at home any more, and ends", world_.name(place));
    stop(place);
  }
}

void Lifecycle::welcome_back(std::size_t place) {
  trace_.line("{} has joined by itself", world_.name(place));
  const bool is_asked = open_guides_.contains({place, world_.incarnation(place)});
  if (!is_asked && !may_return(place))
    recorder_.findings().add("leavers stay alone", world_.name(place) + " has joined unasked");
  settle(place);
}

void Lifecycle::settle(std::size_t place) {
  returning_.erase(place);
  world_.set_standing(place, Standing::member);
  workload_.settle_stay(place);
  join_entries_.arrive(place);
}

bool Lifecycle::may_return(std::size_t place) const {
  const auto found = returning_.find(place);
  return found != returning_.end() && found->second == world_.incarnation(place);
}

void Lifecycle::leave(std::size_t place, bool for_good) {
  returning_.erase(place);
  world_.set_standing(place, Standing::leaving);
  workload_.end_stay(place);
  when_idle(place, [this, place, for_good] { ask_to_leave(place, for_good); });
}

void Lifecycle::ask_to_leave(std::size_t place, bool for_good) {
  trace_.line("{} leaves{}", world_.name(place), for_good ? " for good" : "");
  Node& node = world_.cluster().node(place);
  auto done =
      handler(place, "leave", [this, place, for_good](const Status& status) { on_left(place, for_good, status); });
  for_good ? node.leave_for_good(std::move(done)) : node.leave(std::move(done));
}

void Lifecycle::on_left(std::size_t place, bool for_good, const Status& status) {
  trace_.line("{} left: {}", world_.name(place), status ? status.message : "done");
  if (for_good) {
    if (!status && world_.is_at_home(place)) return end_home(place);
    if (!status) return stop(place);
    // The node may have lost its cluster. After `leave_for_good` it cannot be guided back, but a new process can.
    if (is_durable_ && !world_.cluster().node(place).is_ready()) {
      stop(place);
      return restart(place);
    }
    return planned_.after(kAgain, [this, place, incarnation = world_.incarnation(place)] {
      when_idle(place, incarnation, [this, place] { ask_to_leave(place, true); });
    });
  }
  if (world_.is_at_home(place)) return world_.set_standing(place, Standing::member);
  begin_anew(place);
}

void Lifecycle::end_home(std::size_t last) {
  trace_.line("{} was the last, and the cluster ends", world_.name(last));
  has_home_ended_ = true;
}

void Lifecycle::cast_out(std::size_t place) {
  trace_.line("{} was given up, and stands alone", world_.name(place));
  const auto guided = guided_.find(place);
  if (guided == guided_.end() || guided->second.first != world_.incarnation(place)) return begin_anew(place);
  // This process was told of a member, and would still join it. A new process does not.
  stop(place);
  restart(place);
}

void Lifecycle::end_host(std::size_t place) {
  if (!world_.is_running(place)) return;
  trace_.line("{} finds itself in a strange cluster and ends", world_.name(place));
  stop(place);
}

void Lifecycle::begin_anew(std::size_t place) {
  world_.set_standing(place, Standing::alone);
  begin_stay(place);
}

void Lifecycle::crash(std::size_t place, MemoryNetwork::Crash kind) {
  pack_up(place);
  // Losses follows only the home cluster. A lone node may lose its last writes, too, so its client takes new keys.
  if (skips_syncs_ && kind == MemoryNetwork::Crash::machine && world_.standing(place) != Standing::member) {
    recorder_.findings().excuse(Excuse::loss_without_syncs);
    workload_.end_stay(place);
  }
  world_.crash(place, kind);
}

void Lifecycle::lose_disk(std::size_t place) {
  if (world_.is_running(place)) crash(place, MemoryNetwork::Crash::machine);
  workload_.end_stay(place);
  join_entries_.lose(place);
  world_.cluster().disk(place).wipe();
}

void Lifecycle::end_unusable(std::size_t place) {
  const bool starts_again = world_.cluster().node(place).may_start_again();
  trace_.line("{} cannot go on with its directory, and {}", world_.name(place), starts_again ? "starts again" : "ends");
  stop(place);
  if (starts_again) restart(place);
}

void Lifecycle::stop(std::size_t place) {
  pack_up(place);
  world_.stop(place);
}

/// With disks the stay is only suspended, since the entries come back with the node.
void Lifecycle::pack_up(std::size_t place) {
  note_lost_time(place);
  hosts_.erase(place);
  if (is_durable_) {
    // What the join has already brought stays in the home cluster.
    if (world_.standing(place) == Standing::joining) workload_.fail_attempt(place);
    return workload_.suspend_stay(place);
  }
  workload_.end_stay(place);
  join_entries_.lose(place);
}

/// Call this before the process ends, and before it starts again. A cluster without a member that knows its time goes
/// on by a wall clock, which may have jumped.
void Lifecycle::note_lost_time(std::size_t place) {
  const std::vector<std::size_t> running = world_.running();
  const bool is_known = std::any_of(running.begin(), running.end(), [&](std::size_t other) {
    return other != place && world_.is_at_home(other) && world_.cluster().node(other).is_ready();
  });
  has_lost_time_ = has_lost_time_ || !is_known;
  static_assert(kLongestTtl <= std::chrono::seconds(1), "with right clocks, entries end at most one second early");
  recorder_.ledger().allow_ends(world_.timeline().now(),
                                [&](std::string_view key) { return !is_known || Workload::is_luggage(key); });
  const ClusterMapPtr map = world_.newest_map();
  if (!is_durable_ || !steps_wall_clocks_ || !map || map->voters != std::vector{world_.id(place)}) return;
  // The only voter leads again by its own wall clock. Until their leases end, the others write by the former time.
  has_lost_time_ = true;
  planned_.after(2 * lease_, [this, since = world_.timeline().now()] {
    if (!recorder_.findings().has(Cause::wrong_wall_clock)) return;
    recorder_.findings().excuse(Excuse::shifted_expiry);
    recorder_.ledger().allow_ends(since, [](std::string_view) { return true; });
  });
}

void Lifecycle::restart(std::size_t place) {
  note_lost_time(place);
  const NodeId former = world_.id(place);
  // A node that has not come back yet is still at the address of a member.
  const bool is_expected = returning_.erase(place) != 0;
  world_.restart(place);
  if ((is_expected || world_.id(place) != former) && world_.standing(place) == Standing::alone)
    returning_[place] = world_.incarnation(place);
  const bool goes_on = is_durable_ && (workload_.take_up_stay(place) || world_.standing(place) == Standing::member);
  if (!goes_on) begin_stay(place);
}

void Lifecycle::restart_in_order(std::size_t place, Duration downtime) {
  trace_.line("fault: {} steps aside, to be restarted", world_.name(place));
  going_aside_[place] = world_.incarnation(place);
  const auto end = [this, place, downtime](const Status& status) {
    trace_.line("{} stepped aside: {}", world_.name(place), status ? status.message : "done");
    stop(place);
    ++restarts_due_;
    planned_.after(downtime, [this, place] {
      --restarts_due_;
      if (!world_.is_running(place)) restart(place);
    });
  };
  world_.cluster().node(place).step_aside(handler(place, "step aside", end));
}

void Lifecycle::cancel_plans() {
  planned_.clear();
  restarts_due_ = 0;
}

bool Lifecycle::awaits_orderly_end() const {
  if (restarts_due_ != 0) return true;
  return std::any_of(going_aside_.begin(), going_aside_.end(), [this](const auto& item) {
    return world_.is_running(item.first) && world_.incarnation(item.first) == item.second;
  });
}

void Lifecycle::begin_stay(std::size_t place) {
  join_entries_.lose(place);
  workload_.end_stay(place);
  workload_.begin_stay(place);
}

StatusHandler Lifecycle::handler(std::size_t place, const std::string& what, Function<void(const Status&)> then) {
  const HandlerCalls::Ticket ticket = recorder_.answers().ask(fmt::format("{} of {}", what, world_.name(place)));
  return [this, place, ticket, incarnation = world_.incarnation(place), then = std::move(then)](Status status) mutable {
    if (auto twice = recorder_.answers().answer(ticket))
      return recorder_.findings().add("answered once", std::move(twice));
    planned_.after(Duration{0},
                   [this, place, incarnation, status = std::move(status), then = std::move(then)]() mutable {
                     if (world_.incarnation(place) == incarnation) then(status);
                   });
  };
}

}  // namespace dht::testing::simulation
