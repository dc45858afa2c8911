// Carries out the requests of a node's user: join, leave, step aside, forget a member, recover.

#include <algorithm>
#include <mutex>
#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "leader/protocol_gate.h"
#include "map/node_roles.h"
#include "membership/cluster_membership_impl.h"
#include "membership/drivers/membership_parts.h"

namespace dht::cluster {
namespace {

constexpr Duration kForgetAgain = std::chrono::seconds(1);

std::string describe_loss(const wire::Answer& forgotten, const MembershipView& view) {
  const std::uint32_t lost = forgotten.reopened + forgotten.begun_empty;
  if (lost == 0 && forgotten.map && !forgotten.map->former.empty()) {
    return "other members have copies of all partitions, but these may lack writes from before the cluster's recovery.";
  }
  if (lost == 0 && std::ranges::count(view.copy_faults, CopyFault::Kind::damaged, &CopyFault::kind) != 0)
    return "other members have copies of all partitions, but some may be damaged. Keep the removed data directories.";
  if (lost == 0) return "nothing is lost: other members have copies of all partitions.";
  if (const std::uint32_t minimum = forgotten.map ? forgotten.map->copies.minimum : 1; minimum > 1) {
    return fmt::format(
        "{} partitions go on with the newest copy that another member has kept, and {} begin empty. Acknowledged "
        "writes are lost only if {} members have lost their data.",
        forgotten.reopened, forgotten.begun_empty, minimum);
  }
  return fmt::format(
      "the only current copy of {} partitions is lost. {} of them go on with an older copy, {} begin empty.", lost,
      forgotten.reopened, forgotten.begun_empty);
}

}  // namespace

void ClusterMembership::request(Request request) {
  // Keep the request in `requests_`, not in the task, so that `stop` can always answer it.
  {
    std::unique_lock lock(requests_mutex_);
    if (!takes_requests_) {
      lock.unlock();
      return request.handler({Errc::stopped, "the node is being stopped"});
    }
    requests_.push_back(std::move(request));
  }
  on_strand([this] { begin_requests(); });
}

void ClusterMembership::begin_requests() {
  for (Request& next : take_requests())
    begin(std::move(next));
}

void ClusterMembership::end_requests(const Status& status) {
  std::vector<Request> requests;
  {
    std::lock_guard lock(requests_mutex_);
    takes_requests_ = false;
    requests.swap(requests_);
  }
  for (auto* handlers : {&join_handlers_, &leave_handlers_, &aside_handlers_, &recovery_handlers_, &protocol_handlers_})
    finish(*handlers, status);
  copies_.end_all(status);
  for (Forget& forget : std::exchange(forgets_, {}))
    finish(forget.handlers, status);
  for (Request& request : requests)
    request.handler(status);
}

std::vector<ClusterMembership::Request> ClusterMembership::take_requests() {
  std::lock_guard lock(requests_mutex_);
  return std::exchange(requests_, {});
}

void ClusterMembership::begin(Request request) {
  for (const NamedAddress& peer : request.peers)
    member_.confinement().release(peer.address);
  const bool has_nothing_yet = check_.is_running() || rejoin_.is_running();
  if (has_nothing_yet && request.kind == Request::Kind::step_aside) return request.handler({});
  if (is_unsettled() && request.kind != Request::Kind::recover) {
    if (request.kind == Request::Kind::join) {
      check_.ask_also(request.peers);
      rejoin_.ask_also(request.peers);
    }
    std::lock_guard lock(requests_mutex_);
    return requests_.push_back(std::move(request));
  }
  switch (request.kind) {
    case Request::Kind::join:
      return begin_join(std::move(request));
    case Request::Kind::leave:
    case Request::Kind::leave_if_it_fits:
    case Request::Kind::leave_for_good:
      return begin_leave(std::move(request));
    case Request::Kind::step_aside:
      return begin_stepping_aside(std::move(request));
    case Request::Kind::forget:
      return begin_forget(std::move(request));
    case Request::Kind::recover:
      return begin_recovery(std::move(request));
    case Request::Kind::raise_protocol:
      return begin_raising_protocol(std::move(request));
    case Request::Kind::set_copies:
      if (search_.is_seeking()) return request.handler({Errc::no_cluster, "this node has no cluster yet"});
      return copies_.start(request.counts, std::move(request.handler));
  }
}

void ClusterMembership::begin_join(Request request) {
  if (leaves_for_good_) {
    return request.handler({Errc::stopped, "this node is stopping and joins no cluster any more"});
  }
  if (search_.cluster_watch().refuses_requests()) {
    return request.handler({Errc::conflict, "a join cannot merge two clusters of one origin; nothing was changed"});
  }
  if (is_leaving()) {
    return request.handler({Errc::conflict, "this node is leaving its cluster; wait until that is done, then join"});
  }
  if (!join_handlers_.empty()) {
    if (request.peers != joining_peers_ || request.goal != joining_goal_) {
      return request.handler({Errc::conflict, "this node is joining a cluster already; wait until that is done"});
    }
    join_handlers_.push_back(std::move(request.handler));
    return;
  }
  joining_peers_ = request.peers;
  joining_goal_ = request.goal;
  join_handlers_.push_back(std::move(request.handler));
  const bool is_automatic = static_cast<bool>(request.found_table);
  auto done = [this, is_automatic, from = member_.map()->cluster](const Status& status) {
    if (status.code == Errc::stopped && stopped_) return;
    // Even after a failure the node may be in the other cluster, or alone. Only an automatic join goes on from there.
    const bool has_moved = member_.map()->cluster != from;
    const bool is_between = member_.store().has_left();
    if (has_moved && !(is_between && is_automatic)) search_.cluster_watch().forbid_automatic_join();
    if (has_moved && !is_between) search_.watch();
    if (status) {
      log_failure("join", status);
    } else if (has_moved) {
      log_success(fmt::format("joined: {} members", member_.map()->nodes.size()));
    }
    finish(join_handlers_, status);
  };
  join_.start(std::move(request.peers), request.goal, request.found_table, std::move(done));
}

void ClusterMembership::close_for_good() {
  leaves_for_good_ = true;
  search_.stop();
  leader_.close_for_good();
}

void ClusterMembership::begin_stepping_aside(Request request) {
  if (!join_handlers_.empty() || !leave_handlers_.empty()) {
    return request.handler({Errc::conflict, "a join or leave of this node is under way; wait until that is done"});
  }
  aside_handlers_.push_back(std::move(request.handler));
  if (aside_handlers_.size() > 1) return;
  leader_.set_closed(true);
  leave_.start_stepping_aside([this](const Status& status) {
    if (stopped_) return;
    // After a failure the program may keep the node running, as an ordinary member.
    if (!status) close_for_good();
    leader_.set_closed(false);
    if (status) {
      log_failure("handing over", status);
    } else if (!status.message.empty()) {
      member_.log(LogLevel::warning, status.message);
    } else {
      log_success("handed over: other members serve the partitions that they have copies of");
    }
    finish(aside_handlers_, status);
  });
}

void ClusterMembership::begin_leave(Request request) {
  if (request.kind == Request::Kind::leave_for_good) {
    close_for_good();
    if (member_.options().forwards_after_last_leave) leave_.forgo_own_cluster();
  }
  if (!join_handlers_.empty()) {
    return request.handler({Errc::conflict, "this node is joining a cluster; wait until that is done, then leave"});
  }
  if (!aside_handlers_.empty()) {
    return request.handler({Errc::conflict, "this node is handing over, to be restarted; wait until that is done"});
  }
  // A request without the check overrides one that is in flight.
  const bool checks_room = request.kind == Request::Kind::leave_if_it_fits;
  if (leave_handlers_.empty() || !checks_room) leave_.set_checks_room(checks_room);
  leave_handlers_.push_back(std::move(request.handler));
  if (leave_handlers_.size() > 1) return;
  search_.cluster_watch().forbid_automatic_join();
  leader_.set_closed(true);
  leave_.start([this, from = member_.map()->cluster](const Status& status) {
    if (stopped_) return;
    leader_.set_closed(false);
    if (status) {
      log_failure("leave", status);
    } else if (member_.map()->cluster != from) {
      search_.stop();
      log_success("left: this node stands alone and keeps a copy of its entries");
    }
    finish(leave_handlers_, status);
  });
}

/// Asks the leader to remove members. The leader remembers only one such call of each node, so this node sends its
/// calls one after the other.
void ClusterMembership::begin_forget(Request request) {
  const auto same = std::find_if(forgets_.begin(), forgets_.end(),
                                 [&](const Forget& forget) { return forget.names == request.names; });
  if (same != forgets_.end()) return same->handlers.push_back(std::move(request.handler));
  forgets_.push_back({.names = std::move(request.names)});
  forgets_.back().handlers.push_back(std::move(request.handler));
  if (forgets_.size() == 1) forget_next();
}

void ClusterMembership::forget_next() {
  wire::Call call = member_.make_call(wire::CallKind::forget);
  call.name = forgets_.front().names;
  member_.ask_leader(member_.map(), std::move(call), member_.options().step_timeout,
                     [this](const wire::Answer& answer) {
                       if (forgets_.empty()) return;  // `end_requests` has answered all requests
                       if (answer.map) member_.adopt(answer.map);
                       Forget forget = std::move(forgets_.front());
                       forgets_.pop_front();
                       if (!forgets_.empty()) forget_next();
                       if (answer.error) return finish(forget.handlers, {*answer.error, answer.message});
                       const std::string lost = describe_loss(answer, member_.view());
                       member_.log(LogLevel::warning, fmt::format("removed {}: {}", forget.names, lost));
                       finish(forget.handlers, {{}, lost});
                     });
}

void ClusterMembership::begin_recovery(Request request) {
  if (!join_handlers_.empty() || is_leaving() || is_forgotten_) {
    return request.handler(
        {Errc::conflict, "a join or leave is under way; nothing was changed. Wait until it has ended"});
  }
  // A leader may recover the cluster although it holds a lease: if the next voters are gone, it cannot change the map.
  if (heartbeats_.holds_lease() && !leader_.is_leading() && !search_.is_seeking()) {
    return request.handler({Errc::conflict,
                            "nothing was changed: this node holds a lease, so a majority of the voters runs. To remove "
                            "members that are down, forget them. If that is not answered, recover at the leader"});
  }
  recovery_handlers_.push_back(std::move(request.handler));
  if (recovery_handlers_.size() > 1) return;
  if (search_.is_seeking()) {
    return search_.bootstrap().found_alone([this](const Status& status) { finish(recovery_handlers_, status); });
  }
  // Stop the directory check: it may wait for ever for a majority of the voters.
  const bool was_checking = check_.is_running();
  check_.stop();
  recovery_.start([this, was_checking](const Status& status) {
    if (stopped_) return;
    if (status) {
      log_failure("recovery", status);
      if (was_checking) check_past();
    } else {
      log_success("recovered by force: this node decides alone now, and the other members that run follow it");
      if (was_checking) heartbeats_.start();
    }
    end_recovery(status);
  });
}

void ClusterMembership::end_recovery(const Status& status) {
  possible_loss_.update(false);
  finish(recovery_handlers_, status);
  begin_requests();
}

void ClusterMembership::begin_raising_protocol(Request request) {
  if (search_.is_seeking()) return request.handler({Errc::no_cluster, "this node has no cluster yet"});
  protocol_handlers_.push_back(std::move(request.handler));
  if (protocol_handlers_.size() > 1) return;
  wire::Call call = member_.make_call(wire::CallKind::statistics);
  call.wanted_protocol = kWatchProtocol;
  member_.ask_leader(member_.map(), std::move(call), 2 * member_.lease(), [this](const wire::Answer& answer) {
    if (answer.map && !stopped_) member_.adopt(answer.map);
    const ClusterMapPtr map = member_.map();
    if (map->least_protocol >= kWatchProtocol) return finish(protocol_handlers_, {});
    // Only a leader of release 0.2.0 answers without raising the version or refusing.
    const wire::Answer refused = answer.error ? answer : refusal_by_old_leader(map->find(map->leader)->name);
    finish(protocol_handlers_, {refused.error.value_or(Errc::incompatible), refused.message});
  });
}

bool ClusterMembership::may_call_roll() const {
  const bool is_moving = !join_handlers_.empty() || is_leaving() || leaves_for_good_ || recovery_.is_following();
  return !is_silent_ && !is_moving && !is_unsettled() && !search_.is_seeking();
}

void ClusterMembership::recover_without(const ClusterMap& base, std::vector<NodeId> ended) {
  std::string names;
  for (const NodeId node : ended)
    names += (names.empty() ? "" : ",") + base.find(node)->name;
  member_.log(LogLevel::warning,
              fmt::format("the majority is lost: {} have been restarted without their entries, or are in another "
                          "cluster. This node recovers the cluster with its own entries",
                          names));
  recovery_handlers_.emplace_back([this, ended = std::move(ended)](const Status& status) {
    if (!status) give_up(ended);
  });
  recovery_.recover_from(base, [this](const Status& status) { end_recovery(status); });
}

/// Forgets the members in `ended`, and repeats this until the map lists none of them.
void ClusterMembership::give_up(std::vector<NodeId> ended) {
  const ClusterMapPtr map = member_.map();
  std::erase_if(ended, [&](NodeId node) { return !is_down(*map, node); });
  if (ended.empty() || stopped_) return;
  std::string names;
  for (const NodeId node : ended) {
    // A forget removes all down members of a name. So wait while a successor is down, because it may be alive.
    const std::string& name = map->find(node)->name;
    const bool has_down_successor = std::ranges::any_of(map->nodes, [&](const NodeRecord& other) {
      return other.name == name && other.state == NodeState::down && std::ranges::count(ended, other.id) == 0;
    });
    if (!has_down_successor) names += (names.empty() ? "" : ",") + name;
  }
  auto again = [this, ended = std::move(ended)](const Status& status) {
    if (status.code != Errc::stopped) member_.later(kForgetAgain, [this, ended] { give_up(ended); });
  };
  if (names.empty()) return again({});
  request({.kind = Request::Kind::forget, .names = std::move(names), .handler = std::move(again)});
}

void ClusterMembership::log_success(std::string_view line) {
  logged_failure_.clear();
  member_.log(LogLevel::info, line);
}

void ClusterMembership::log_failure(std::string_view what, const Status& status) {
  std::string line = fmt::format("{} failed: {}", what, status.message);
  if (line == logged_failure_) return;
  member_.log(LogLevel::warning, line);
  logged_failure_ = std::move(line);
}

}  // namespace dht::cluster
