#include "membership/cluster_membership.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "base/random_id.h"
#include "leader/refusal.h"
#include "lease/rules.h"
#include "map/node_roles.h"
#include "membership/cluster_membership_impl.h"
#include "membership/drivers/membership_parts.h"

namespace dht::cluster {
namespace {

/// The longest time between two ticks, even with a long lease: each tick repeats orders, such as orders to hand over.
constexpr Duration kLongestTick = std::chrono::milliseconds(125);

}  // namespace

void ClusterMembership::stop() {
  stopped_ = true;
  member_.data().stop();
  end_requests({Errc::stopped, "the node is being stopped"});
  statistics_.stop();
  member_.stop();
  heartbeats_.stop();
  tick_timer_.reset();
}

void ClusterMembership::fall_silent() {
  end_as_crashed("this node has stopped serving, because its storage has failed");
}

void ClusterMembership::end_as_crashed(const std::string& sentence) {
  is_silent_ = true;
  search_.stop();
  leader_.stop_leading();
  heartbeats_.give_up();
  member_.stop();
  tick_timer_.reset();
  end_requests({Errc::stopped, sentence});
}

void ClusterMembership::begin() {
  member_.note_start();
  if (member_.has_past()) {
    member_.log(LogLevel::info, fmt::format("this node continues with its stored data: {} members at revision {}",
                                            member_.map()->nodes.size(), member_.map()->revision));
    return check_past();
  }
  const ClusterMapPtr map = member_.map();
  StoredMembership stored{.id = member_.id(), .map = map, .voter = agreement::founder_of(map)};
  if (member_.begins_seeking()) stored.founding = member_.options().founding;
  member_.store().keep(std::move(stored));
  member_.store().when_durable([this, map] {
    leader_.begin_leading(map, member_.lease());
    heartbeats_.start();
    if (member_.begins_seeking()) search_.start();
  });
}

void ClusterMembership::check_past() {
  const bool is_member_by_map = has_joined(*member_.map(), member_.id());
  search_.watch();
  if (!is_member_by_map && !member_.options().past->is_renewed) return go_on();
  if (!is_member_by_map) {
    member_.log(LogLevel::warning,
                "this node joins its cluster again as a new member, with its copies; requests are refused until then");
    heartbeats_.start();
    return rejoin_.start([this] { begin_requests(); });
  }
  check_.start([this](const DirectoryCheck::Result& result) { on_checked(result); });
}

void ClusterMembership::on_checked(const DirectoryCheck::Result& result) {
  if (result.verdict == DirectoryCheck::Verdict::other_process_lives) {
    return end_unusable(fmt::format("another process uses a copy of this node's directory, and runs at {}. Nothing was "
                                    "changed. For one more node, use an empty directory and another --name",
                                    to_string(result.other)),
                        false);
  }
  if (result.verdict == DirectoryCheck::Verdict::ahead) {
    return end_unusable(
        "this directory is newer than the cluster: the other members were restored from a backup. Nothing was changed. "
        "Move this directory aside, and start the node with an empty one",
        false);
  }
  if (result.verdict == DirectoryCheck::Verdict::outdated) {
    return renew(result.newest,
                 "the directory is older than the last run of this node: a snapshot or a copy was put back");
  }
  const ClusterMapPtr own = member_.map();
  if (result.newest->cluster == own->cluster) {
    member_.adopt(result.newest);
    return go_on();
  }
  heartbeats_.start();
  follow_recovery(result.newest);
  if (result.newest->find(member_.id()) != nullptr && !is_renewing_) begin_requests();
}

/// Continues after a restart. Even if the former process was the leader, this one leads only after an election.
void ClusterMembership::go_on() {
  heartbeats_.start();
  // If the stored map lacks this node, its former process ended while the node was leaving.
  if (member_.map()->find(member_.id()) == nullptr) {
    go_alone(
        "this node left its cluster just before it ended: it is a cluster of its own now, and the other members have "
        "its entries");
  }
  begin_requests();
}

/// Handles a forced recovery, which has given this node's cluster a new id. `map` has the new id.
void ClusterMembership::follow_recovery(const ClusterMapPtr& map) {
  member_.rollbacks().forget_others();
  if (map->find(member_.id()) == nullptr) return on_forgotten();
  if (!member_.store().is_durable() || !recovery_.names_missing_partitions(*map)) return recovery_.follow(map);
  // Take a new node id: `map` names the old id as primary of partitions that this node does not have.
  renew(map,
        fmt::format("the cluster was recovered by force from an older state than this node knows, and expects "
                    "partitions here that have moved since. Forget the former {} when all nodes that can run are back",
                    member_.options().name));
}

void ClusterMembership::renew(const ClusterMapPtr& map, const std::string& reason) {
  is_renewing_ = true;
  if (map->cluster != member_.map()->cluster) member_.rollbacks().forget_others();
  const auto id = base::random_id<NodeId>(member_.scheduler());
  member_.store().keep({.id = id, .map = map, .voter = agreement::newcomer_to(*map), .is_renewed = true});
  member_.store().when_durable([this, reason] {
    end_unusable(fmt::format("{}. The copies of this node are kept. After a restart, which dhtd does by itself, it "
                             "joins as a new member",
                             reason),
                 true);
  });
}

void ClusterMembership::end_unusable(std::string sentence, bool may_start_again) {
  member_.log(LogLevel::error, sentence);
  end_as_crashed(sentence);
  member_.data().notify([sentence = std::move(sentence), may_start_again](MembershipCallbacks& node) {
    node.on_unusable(sentence, may_start_again);
  });
}

void ClusterMembership::on_superseded() {
  if (check_.is_running() || is_silent_) return;
  member_.log(LogLevel::error, "another process of this node was started later: this process refuses all requests");
  leader_.stop_leading();
  heartbeats_.give_up();
  check_past();
}

void ClusterMembership::tick() {
  const Instant now = member_.scheduler().now();
  member_.loops().on_tick(now, member_.lease());
  SymptomMonitor& symptoms = heartbeats_.symptoms();
  symptoms.on_tick();
  voter_.set_disk_allowances(symptoms.own_allowance(), symptoms.allowance());
  leader_.on_tick();
  Duration pause = std::min(kLongestTick, lease::tick_interval(member_.lease()));
  if (now - tick_due_ > member_.lease() / 20) voter_.note_pause();
  // A process that has given its lease back hears no leader. If it were elected, it would end as the leader.
  if (!member_.is_stalled() && !heartbeats_.has_given_lease_back()) {
    pause = std::min(pause, voter_.on_tick(symptoms.election_delay()).value_or(pause));
    roll_call_.on_tick();
  }
  member_.confinement().on_tick();
  possible_loss_.update(heartbeats_.holds_lease());
  copies_.on_map();
  tick_due_ = now + pause;
  tick_timer_ = member_.scheduler().call_later(pause, [this] { tick(); });
}

void ClusterMembership::learn_map(const ClusterMapPtr& map) {
  if (!is_leaving() && !is_unsettled() && recovery_.should_follow(*map)) return follow_recovery(map);
  member_.adopt(map);
  join_.on_target_map(map);
}

/// Begins or stops to lead, depending on the leader that the newest map names.
void ClusterMembership::on_adopted() {
  const ClusterMapPtr map = member_.map();
  voter_.learn(map);
  if (map->leader != member_.id()) {
    leader_.stop_leading();
  } else if (leader_.is_leading()) {
    leader_.learn(map);
  } else if (!member_.names_former_process(*map)) {
    lead(map->leader_term);
  }
  heartbeats_.follow(*map);
  copies_.on_map();
  if (map->copies.wanted_minimum > 1 && member_.skips_syncs()) {
    member_.later({}, [this] {
      end_unusable(fmt::format("the cluster has changed: {}. The data is kept. Start this node without that option",
                               wire::kMinimumNeedsSyncs),
                   false);
    });
  }
  const bool may_found_another = member_.options().join.empty() && !member_.store().is_durable();
  if (may_found_another && map->nodes.size() > 1 && !std::exchange(has_advised_, true)) {
    member_.log(LogLevel::info,
                "start this node with a list of the other members from now on (dhtd: --join): without it, a restarted "
                "node founds another cluster");
  }
}

/// Begins to lead, after another node has made this node the leader. The leader term must be on disk first: it tells a
/// restarted node that it must not lead in the same term again.
void ClusterMembership::lead(std::uint64_t leader_term) {
  member_.store().when_durable([this, leader_term] {
    const ClusterMapPtr map = member_.map();
    const bool still_leads = map->leader == member_.id() && map->leader_term == leader_term;
    if (still_leads && !leader_.is_leading()) leader_.begin_leading(map, member_.lease());
  });
}

void ClusterMembership::on_elected(const ClusterMapPtr& map, Duration wait) {
  member_.store().keep_map(map);
  member_.store().when_durable([this, map, wait] {
    // If this node already has this or a newer map, `on_adopted` has decided whether the node leads.
    if (!is_newer(*map, *member_.map())) return;
    leader_.begin_leading(map, wait, /*is_elected=*/true);
    member_.adopt(map);
  });
}

void ClusterMembership::on_forgotten() {
  go_alone(
      "this node was forgotten: the cluster removed it while it was down. It is a cluster of its own now, with a copy "
      "of its entries. Keep clients away from it, and let it join the cluster again (POST /dht/join)");
}

void ClusterMembership::go_alone(std::string_view reason) {
  if (is_forgotten_) return;
  is_forgotten_ = true;
  if (heartbeats_.has_had_lease()) search_.cluster_watch().forbid_automatic_join();
  member_.later({}, [this, reason] {
    member_.log(LogLevel::error, reason);
    stand_alone(parts(), [this](const Status&) {
      is_forgotten_ = false;
      begin_requests();
    });
  });
}

void ClusterMembership::on_request(const LinkInfo& from, std::uint16_t type, std::string payload) {
  if (is_silent_ || type != static_cast<std::uint16_t>(wire::MessageType::call)) return;
  auto call = wire::decode_call(payload);
  if (!call) {
    member_.log(LogLevel::warning, fmt::format("closed a connection of node {}: it sent a malformed control message",
                                               to_string(from.node)));
    return member_.transport().close_link(from.link);
  }
  const std::uint64_t id = call->id;
  const std::uint64_t known_digest = call->known_digest;
  const wire::CallKind kind = call->kind;
  answer_call(from, std::move(*call), [this, link = from.link, id, known_digest, kind](wire::Answer answer) {
    answer.id = id;
    // The most frequent answer stays short, because both nodes have the same map.
    const bool is_renewal = answer.grant && !answer.error && !answer.map;
    if (!is_renewal || known_digest != member_.history().newest().digest) member_.filter().describe(answer, kind);
    member_.shorten_map(answer, known_digest);
    const std::string bytes = wire::encode(answer);
    static_cast<void>(member_.transport().reply(link, {static_cast<std::uint16_t>(wire::MessageType::answer), bytes}));
  });
}

void ClusterMembership::answer_call(const LinkInfo& from, wire::Call call, LeaderDriver::Answerer answer) {
  using enum wire::CallKind;
  if (!member_.options().is_reachable && (call.kind == hello || call.kind == wire::CallKind::join)) {
    return answer(refusal(Errc::conflict,
                          "the node has no address that others can connect to; start it with --advertise HOST:PORT"));
  }
  std::optional<wire::Answer> rejected = member_.filter().check_caller(call);
  if (call.kind == hello) {
    // Use the caller's address only while there is no leader. Later the map's address counts, because the caller may be
    // a second process of a member.
    const bool has_leader = heartbeats_.holds_lease();
    if (!has_leader && !rejected && call.node.id != member_.id()) member_.note_address(call.node.id, call.node.address);
    wire::Answer greeting = greet(call);
    greeting.is_forked = rejected && rejected->is_forked;
    return answer(std::move(greeting));
  }
  if (rejected) return answer(*std::move(rejected));
  // Refuse for now: after a forced recovery, this node's vote could give a former leader its lease back.
  if (check_.is_running() || is_renewing_ || recovery_.is_following()) {
    return answer(refusal_for_now(Errc::not_applied,
                                  "the node has just started, and does not know yet whether it is still a member"));
  }
  // The call must name the node that opened the connection. Calls of this node to itself are refused, too.
  if (call.node.id != from.node || from.node == member_.id()) {
    return answer(refusal(Errc::invalid_argument, "the call names another node than its connection"));
  }
  const bool is_founding = call.voter && !call.voter->cluster;
  if (search_.is_seeking()) {
    if ((is_founding || call.kind == push_map) && !call.map_update)
      return search_.bootstrap().on_call(call, std::move(answer));
    return answer(refusal_for_now(Errc::no_cluster, "the node has no cluster yet"));
  }
  if (is_founding) return answer(refusal(Errc::conflict, "the node has a cluster already"));
  if (call.kind == wire::CallKind::join) return admit(std::move(call), std::move(answer));
  if (from.cluster != member_.map()->cluster) {
    return answer(refusal(Errc::incompatible, "the node belongs to another cluster"));
  }
  member_.note_address(call.node.id, call.node.address);
  if (auto refused = member_.expand_map(call)) return answer(*std::move(refused));
  if (auto refused = member_.filter().check_map(call)) return answer(*std::move(refused));
  if (call.map) member_.exclude_older_peers(*call.map);
  switch (call.kind) {
    case push_map:
      return on_push(call, std::move(answer));
    case hand_over:
      member_.hand_over(std::move(call.hand_overs));
      return answer({});
    case prepare:
    case accept:
      return voter_.on_call(call, leader_.holds_lease(), std::move(answer));
    case confirm:
      voter_.on_call(call, leader_.holds_lease(), std::move(answer));
      if (from.node == member_.map()->leader) heartbeats_.keep_pace();
      return;
    default:
      return leader_.on_call(std::move(call), std::move(answer));
  }
}

/// Passes a join to the leader's logic if the joining node answers at the address that it advertises. If it does not
/// answer there, it would become a member that never gets a copy.
void ClusterMembership::admit(wire::Call join, LeaderDriver::Answerer answer) {
  const NodeRecord newcomer = join.node;
  member_.check_address(
      newcomer, member_.options().step_timeout / 4,
      [this, join = std::move(join), answer = std::move(answer)](std::optional<wire::Answer> refused) mutable {
        if (refused) return answer(*std::move(refused));
        if (!join_.may_host(join.from)) {
          return answer(refusal_for_now(Errc::conflict, "the node is joining another cluster itself"));
        }
        leader_.on_call(std::move(join), std::move(answer));
      });
}

wire::Answer ClusterMembership::greet(const wire::Call& hello) {
  wire::Answer greeting;
  greeting.who = member_.id();
  greeting.boot = member_.boot();
  greeting.is_padded = hello.is_padded;
  if (hello.wants_no_map) {
    greeting.try_later = member_.loops().is_behind();  // see LinkProbes
    return greeting;
  }
  if (search_.is_seeking()) {
    search_.bootstrap().add_to(greeting);
    return greeting;
  }
  greeting.map = member_.map();
  greeting.claims = member_.rollbacks().claims();
  greeting.remembered = member_.rollbacks().remembered(hello.node.id);
  greeting.recovers = recovery_.is_running() || roll_call_.announces_recovery();
  greeting.try_later = !join_handlers_.empty();
  greeting.holds_lease = heartbeats_.holds_lease();
  greeting.has_left = member_.store().has_left();
  if (!greeting.has_left) {
    greeting.has_entries = heartbeats_.cluster_has_entries();
    greeting.use = heartbeats_.table_use();
  } else if (heartbeats_.cluster_has_entries() && !member_.options().refuses_after_leave) {
    // This node serves an old copy. With `has_entries`, an empty member of release 0.5.0 would follow it.
    greeting.use = TableUse::used;
  }
  // Send this voter's accepted map, too: a forced recovery needs it, and perhaps no other node has it.
  const ClusterMapPtr& accepted = voter_.accepted_map();
  if (accepted && is_newer(*accepted, *greeting.map)) greeting.reply.emplace().map = accepted;
  return greeting;
}

void ClusterMembership::on_push(const wire::Call& call, LeaderDriver::Answerer answer) {
  if (!call.map || call.map->cluster != member_.map()->cluster) {
    return answer(refusal(Errc::incompatible, "the node belongs to another cluster"));
  }
  member_.adopt(call.map);
  // If this process is about to end, do not acknowledge the map: the leader would count this node as alive.
  if (heartbeats_.has_given_lease_back()) return answer(refusal(Errc::stopped, "the process is about to end"));
  if (member_.is_stalled()) return answer(refusal(Errc::not_applied, "an event loop of the node stands still"));
  member_.data().when_applied([answer = std::move(answer)]() mutable { answer({}); });
}

std::unique_ptr<Membership> make_cluster_membership(MemberOptions options, Scheduler& scheduler, Transport& transport) {
  return std::make_unique<ClusterMembership>(std::move(options), scheduler, transport);
}

}  // namespace dht::cluster
