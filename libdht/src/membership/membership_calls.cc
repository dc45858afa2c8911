// The part of ClusterMembership that answers the calls of other nodes.

#include <utility>

#include <fmt/format.h>

#include "leader/refusal.h"
#include "map/node_roles.h"
#include "membership/cluster_membership_impl.h"

namespace dht::cluster {

void ClusterMembership::on_request(const LinkInfo& from, std::uint16_t type, std::string payload) {
  if (has_ended() || type != static_cast<std::uint16_t>(wire::MessageType::call)) return;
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
    const bool is_renewal = answer.heartbeat.grant && !answer.error && !answer.map;
    if (!is_renewal || known_digest != member_.history().newest().digest)
      member_.identity().filter.describe(answer, kind);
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
  std::optional<wire::Answer> rejected = member_.identity().filter.check_caller(call);
  if (call.kind == hello) {
    if (call.hello.wants_call_back && !rejected) return call_back(from, std::move(call), std::move(answer));
    if (call.hello.seeds_digest != 0 && !rejected) search_.on_member_calls(call);
    if (!rejected) check_.on_hello(call.node);
    if (!call.hello.missed_name.empty() && !rejected) search_.on_missed(call);
    if (call.hello.has_left && !rejected) member_.remembered().note_leave(call.node.address);
    if (call.hello.replacement_obstacle && !rejected && leader_.holds_lease() && search_.has_cluster() &&
        !member_.store().has_left())
      return leader_.on_call(std::move(call), std::move(answer));
    // Use the caller's address only while there is no leader. Later the map's address counts, because the caller may be
    // a second process of a member.
    const bool has_leader = heartbeats_.holds_lease();
    if (!has_leader && !rejected && call.node.id != member_.id())
      member_.addresses().note_address(call.node.id, call.node.address);
    wire::Answer greeting = greet(call);
    greeting.is_forked = rejected && rejected->is_forked;
    return answer(std::move(greeting));
  }
  if (rejected) return answer(*std::move(rejected));
  // Refuse for now: after a forced recovery, this node's vote could give a former leader its lease back.
  if (!lifecycle_.answers_calls()) {
    return answer(refusal_for_now(Errc::not_applied,
                                  "the node has just started, and does not know yet whether it is still a member"));
  }
  // The call must name the node that opened the connection. Calls of this node to itself are refused, too.
  if (call.node.id != from.node || from.node == member_.id()) {
    return answer(refusal(Errc::invalid_argument, "the call names another node than its connection"));
  }
  const bool is_founding = call.voter && !call.voter->cluster;
  if (search_.is_waiting()) return answer(refusal_for_now(Errc::no_cluster, "the node looks for its former cluster"));
  if (search_.is_seeking()) {
    if ((is_founding || call.kind == push_map) && !call.map_update && search_.may_bootstrap())
      return search_.bootstrap().on_call(call, std::move(answer));
    return answer(refusal_for_now(Errc::no_cluster, "the node has no cluster yet"));
  }
  if (is_founding) return answer(refusal(Errc::conflict, "the node has a cluster already"));
  if (call.kind == wire::CallKind::join) return admit(std::move(call), std::move(answer));
  if (from.cluster != member_.map()->cluster) {
    return answer(refusal(Errc::incompatible, "the node belongs to another cluster"));
  }
  member_.addresses().note_address(call.node.id, call.node.address);
  if (auto refused = member_.expand_map(call)) return answer(*std::move(refused));
  if (auto refused = member_.identity().filter.check_map(call)) return answer(*std::move(refused));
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
    case activate:
      // A new member's cluster must be in the leader's member file first.
      return leader_.on_call(std::move(call), [this, answer = std::move(answer)](wire::Answer given) mutable {
        member_.remembered().when_written(
            [answer = std::move(answer), given = std::move(given)]() mutable { answer(std::move(given)); });
      });
    default:
      return leader_.on_call(std::move(call), std::move(answer));
  }
}

/// Passes a join to the leader's logic if the joining node answers at the address that it advertises. If it does not
/// answer there, it would become a member that never gets a copy.
void ClusterMembership::admit(wire::Call join, LeaderDriver::Answerer answer) {
  const NodeRecord newcomer = join.node;
  newcomers_.check_address(
      newcomer, member_.options().step_timeout / 4,
      [this, join = std::move(join), answer = std::move(answer)](std::optional<wire::Answer> refused) mutable {
        if (refused) return answer(*std::move(refused));
        if (member_.store().has_left() && !serves_old_copy()) {
          return answer(refusal(Errc::conflict,
                                "that node has left its cluster. Join a member instead, or make that node a new "
                                "cluster with 'dht recover --force'"));
        }
        if (!join_.may_host(join.from)) {
          return answer(refusal_for_now(Errc::conflict, "the node is joining another cluster itself"));
        }
        leader_.on_call(std::move(join), std::move(answer));
      });
}

void ClusterMembership::call_back(const LinkInfo& from, wire::Call call, LeaderDriver::Answerer answer) {
  const NodeRecord caller = call.node;
  call.hello.wants_call_back = false;
  newcomers_.check_address(
      caller, kLeasesForCallBack * member_.lease(),
      [this, from, call = std::move(call), answer = std::move(answer)](std::optional<wire::Answer> refused) mutable {
        refused ? answer(*std::move(refused)) : answer_call(from, std::move(call), std::move(answer));
      });
}

wire::Answer ClusterMembership::greet(const wire::Call& call) {
  wire::Answer greeting;
  greeting.hello.who = member_.id();
  greeting.hello.boot = member_.boot();
  greeting.hello.is_padded = call.hello.is_padded;
  if (call.hello.wants_no_map) {
    greeting.hello.has_seeds = !member_.options().join.empty();
    greeting.hello.is_stopping = lifecycle_.is_in(MemberState::stopping);
    greeting.try_later = member_.loops().is_behind();  // see LinkProbes
    return greeting;
  }
  if (!search_.has_cluster()) {
    if (!search_.may_bootstrap())
      return refusal_for_now(Errc::no_cluster,
                             "the node has a damaged or empty data directory, and waits for its cluster");
    search_.add_to(greeting);
    return greeting;
  }
  greeting.map = member_.map();
  greeting.hello.knows_map = call.sender && (member_.history().begins_after(call.sender->revision) ||
                                             member_.history().digest_at(call.sender->revision) == call.sender->digest);
  greeting.hello.claims = member_.identity().rollbacks.claims();
  greeting.remembered = member_.identity().rollbacks.remembered(call.node.id);
  greeting.hello.recovers = lifecycle_.is_in(MemberState::recovering) || roll_call_.announces_recovery();
  greeting.try_later = lifecycle_.is_in(MemberState::joining);
  greeting.hello.is_refusing = static_cast<bool>(member_.store().refused_for());
  // No other cluster should stop for a refusing one, and no node should join it unasked.
  const bool hides_lease = greeting.hello.is_refusing && greeting.map->find(call.node.id) == nullptr;
  greeting.hello.holds_lease = heartbeats_.holds_lease() && !hides_lease;
  greeting.hello.seeds_digest = search_.seeds_digest();
  if (!heartbeats_.holds_lease() && member_.remembered().is_enabled())
    greeting.hello.referral = member_.remembered().referral();
  greeting.hello.has_left = member_.store().has_left();
  if (!greeting.hello.has_left) {
    greeting.hello.has_entries = heartbeats_.cluster_has_entries();
    greeting.use = heartbeats_.table_use();
  } else {
    greeting.hello.serves_old_copy = heartbeats_.cluster_has_entries() && serves_old_copy();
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

}  // namespace dht::cluster
