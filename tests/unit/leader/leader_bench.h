// LeaderBench: a Leader for tests. The test itself plays all that is around it: the time, the register and the nodes.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "../map/maps.h"
#include "leader/leader.h"
#include "lease/rules.h"
#include "wire/handshake.h"

namespace dht::testing {

using cluster::Leader;
using cluster::LeaderActions;
using cluster::LeaderOptions;
using cluster::Ticket;
using std::chrono::milliseconds;

class LeaderBench {
 public:
  static constexpr std::uint64_t kWallMs = 1'767'225'600'000;
  static constexpr Duration kLease = milliseconds(1000);
  static constexpr Duration kMoment = milliseconds(50);

  explicit LeaderBench(ClusterMap map, std::uint32_t max_moves_per_node = 64, Duration return_patience = {})
      : leader(map.leader, std::make_shared<const ClusterMap>(map),
               LeaderOptions{
                   .lease = kLease, .max_moves_per_node = max_moves_per_node, .return_patience = return_patience},
               now, kLease) {
    renew();
    for (const NodeRecord& node : map.nodes) {
      if (node.state != NodeState::joining) heartbeat(node.id.value);
    }
  }

  // The map, the register and the time.

  const ClusterMap& map() const { return *leader.map(); }
  const PartitionRecord& partition(PartitionId p) const { return map().partitions.at(p); }
  NodeState state(std::uint64_t node) const { return map().find(NodeId{node})->state; }
  bool lists(std::uint64_t node) const { return map().find(NodeId{node}) != nullptr; }

  /// The register chooses the proposed map. Returns false if there is none.
  bool choose() {
    if (!proposed) return false;
    ++changes;
    const ClusterMapPtr before = leader.map();
    act([&, map = std::exchange(proposed, nullptr)](auto& fx) { leader.on_chosen(map, now, fx); });
    if (!newcomers_know) return true;
    for (const NodeRecord& node : before->nodes) {
      const NodeRecord* after = map().find(node.id);
      if (node.state != NodeState::joining || after == nullptr || after->state != NodeState::active) continue;
      if (newcomers_report) heartbeat(node.id.value);
      acknowledge(node.id.value);
    }
    return true;
  }
  /// Chooses maps until nothing more is proposed. Lets time pass if the leader delays a change for a moment.
  void choose_all() {
    for (int i = 0; i < 40 && (choose() || pass_moment()); ++i) {
    }
    REQUIRE(proposed == nullptr);
  }
  bool pass_moment() {
    const std::optional<Instant> at = leader.look_again_at();
    if (!at || *at <= now || *at - now > kMoment) return false;
    now = *at;
    if (is_confirmed) renew();
    tick();
    return true;
  }
  void refuse(ClusterMapPtr newest) {
    proposed = nullptr;
    act([&](auto& fx) { leader.on_refused(newest, now, fx); });
  }

  /// The voters confirm the leader.
  void renew() {
    act([&](auto& fx) { leader.on_lease(lease::end_at_holder(now, kLease), now, fx); });
  }
  /// Time passes in small steps, each with a tick and the heartbeats of all nodes that are not silent. The voters
  /// confirm the leader if `is_confirmed`.
  void pass(Duration duration) {
    for (const Instant end = now + duration; now < end;) {
      now = std::min(end, now + milliseconds(50));
      if (is_confirmed) renew();
      const ClusterMap before = map();
      for (const NodeRecord& node : before.nodes) {
        if (!is_silent(node.id.value)) heartbeat(node.id.value);
      }
      act([&](auto& fx) { leader.on_tick(now, fx); });
    }
  }
  void tick() {
    act([&](auto& fx) { leader.on_tick(now, fx); });
  }
  bool is_silent(std::uint64_t node) const { return std::count(silent.begin(), silent.end(), node) > 0; }
  /// The node is silent until it counts as dead. A member is then called down, and a joining node removed.
  void let_die(std::uint64_t node) {
    silent.push_back(node);
    const bool is_joining = lists(node) && state(node) == NodeState::joining;
    pass((is_joining ? lease::joining_patience(kLease) : kLease) + milliseconds(100));
    choose_all();
  }

  // Calls of nodes. Each returns its ticket.

  static wire::Call join_call(std::uint64_t node) {
    wire::Call call;
    call.kind = wire::CallKind::join;
    call.node = node_record(node);
    call.from = ClusterId{1000 + node};
    call.protocol = wire::kMinProtocolVersion;
    call.wall_ms = kWallMs;
    return call;
  }
  Ticket join(const wire::Call& call) {
    return ask([&](Ticket ticket, auto& fx) { leader.on_join(ticket, call, kWallMs, now, fx); });
  }
  Ticket join(std::uint64_t node) { return join(join_call(node)); }
  Ticket activate(std::uint64_t node) {
    return ask([&](Ticket ticket, auto& fx) { leader.on_activate(ticket, NodeId{node}, now, fx); });
  }
  Ticket settle(std::uint64_t node) {
    return ask([&](Ticket ticket, auto& fx) { leader.on_settle(ticket, NodeId{node}, now, fx); });
  }
  Ticket abandon(std::uint64_t node) {
    return ask([&](Ticket ticket, auto& fx) { leader.on_abandon(ticket, NodeId{node}, now, fx); });
  }
  Ticket leave(std::uint64_t node) {
    return ask([&](Ticket ticket, auto& fx) { leader.on_leave(ticket, NodeId{node}, now, fx); });
  }
  Ticket step_aside(std::uint64_t node) {
    wire::Call call;
    call.kind = wire::CallKind::step_aside;
    call.node.id = NodeId{node};
    call.boot = boots[node];
    return ask([&](Ticket ticket, auto& fx) { leader.on_step_aside(ticket, call, now, fx); });
  }
  /// The node sends nothing more until `restart`.
  Ticket goodbye(std::uint64_t node) {
    wire::Call call;
    call.kind = wire::CallKind::goodbye;
    call.node.id = NodeId{node};
    silent.push_back(node);
    return ask([&](Ticket ticket, auto& fx) { leader.on_goodbye(ticket, call, now, fx); });
  }
  /// The next process of the node sends heartbeats from now on. It has heard no grant yet.
  void restart(std::uint64_t node) {
    ++boots[node];
    asked_.erase(node);
    heard_.erase(node);
    std::erase(silent, node);
  }
  Ticket forget(std::uint64_t caller, std::string_view name) {
    wire::Call call;
    call.kind = wire::CallKind::forget;
    call.node.id = NodeId{caller};
    call.name = name;
    call.wall_ms = kWallMs;
    return ask([&](Ticket ticket, auto& fx) { leader.on_forget(ticket, call, now, fx); });
  }
  /// Sends the node's report from `reports`, and asks for a lease with an echo of the last grant that the node has
  /// heard. Acknowledges the newest map only if `know_newest_map`.
  Ticket heartbeat(std::uint64_t node) {
    wire::Call call;
    call.kind = wire::CallKind::heartbeat;
    call.node.id = NodeId{node};
    call.report = reports[node];
    call.protocol = upgraded.contains(node) ? kNewestProtocol : wire::kMinProtocolVersion;
    call.skips_syncs = without_syncs.contains(node);
    if (know_newest_map) call.heartbeat.revision = map().revision;
    call.heartbeat.lease_ask = {.number = ++asked_[node], .echo = heard_[node], .boot = boots[node]};
    const Ticket ticket = heartbeat(call);
    const wire::LeaseGrant grant = answer(ticket).heartbeat.grant.value();
    CHECK(grant.number == call.heartbeat.lease_ask->number);
    if (std::count(deaf.begin(), deaf.end(), node) == 0) heard_[node] = grant.number;
    return ticket;
  }
  /// The lease that the node gets for a heartbeat now.
  Duration granted(std::uint64_t node) {
    return milliseconds(answer(heartbeat(node)).heartbeat.grant.value().length_ms);
  }
  Ticket heartbeat(const wire::Call& call) {
    return ask([&](Ticket ticket, auto& fx) { leader.on_heartbeat(ticket, call, now, fx); });
  }
  wire::Answer want_protocol(std::uint16_t version) {
    wire::Answer result;
    act([&](auto& fx) { result = leader.on_wanted_protocol(version, now, fx); });
    return result;
  }
  wire::Answer want_copies(std::uint32_t replicas, std::uint32_t minimum) {
    wire::Answer result;
    act([&](auto& fx) { result = leader.on_wanted_copies(replicas, minimum, now, fx); });
    return result;
  }
  void acknowledge(std::uint64_t node) {
    act([&](auto& fx) { leader.on_acknowledged(NodeId{node}, map().revision, now, fx); });
  }
  void acknowledge_all() {
    const ClusterMap before = map();
    for (const NodeRecord& node : before.nodes) {
      if (node.state != NodeState::joining && !is_silent(node.id.value)) acknowledge(node.id.value);
    }
  }

  // What primaries report. Each report replaces the node's earlier one on the same partition.

  PartitionReport& report_of(PartitionId p) {
    auto& list = reports[partition(p).primary.value].partitions;
    const auto found =
        std::find_if(list.begin(), list.end(), [p](const auto& report) { return report.partition == p; });
    PartitionReport& report = found != list.end() ? *found : list.emplace_back();
    if (report.epoch != partition(p).epoch) report = {.partition = p, .epoch = partition(p).epoch};
    return report;
  }
  void report_level(PartitionId p) {
    report_of(p).level = partition(p).learners;
    heartbeat(partition(p).primary.value);
  }
  void report_stopped(PartitionId p) {
    report_of(p).stopped = true;
    heartbeat(partition(p).primary.value);
  }
  void report_lost(PartitionId p) {
    report_of(p).level.clear();
    report_of(p).lost = partition(p).learners;
    heartbeat(partition(p).primary.value);
  }
  /// All moves succeed, until none is left.
  void run_moves() {
    for (int round = 0; round < 200; ++round) {
      choose_all();
      bool is_any = false;
      for (PartitionId p = 0; p < map().partitions.size(); ++p) {
        if (partition(p).learners.empty() || is_silent(partition(p).primary.value)) continue;
        is_any = true;
        report_of(p).level = partition(p).learners;
        report_of(p).stopped = true;
      }
      if (!is_any) return;
      const ClusterMap before = map();
      for (const NodeRecord& node : before.nodes) {
        if (node.state != NodeState::joining && !is_silent(node.id.value)) heartbeat(node.id.value);
      }
    }
    FAIL("the moves do not end");
  }
  /// A whole join without faults.
  void join_fully(std::uint64_t node) {
    join(node);
    choose_all();
    activate(node);
    heartbeat(node);
    run_moves();
    acknowledge_all();
  }

  // Answers.

  bool is_answered(Ticket ticket) const { return answers.contains(ticket); }
  const wire::Answer& answer(Ticket ticket) const {
    REQUIRE(answers.contains(ticket));
    return answers.at(ticket);
  }
  bool is_ok(Ticket ticket) const { return is_answered(ticket) && !answer(ticket).error; }
  std::optional<Errc> error(Ticket ticket) const { return answer(ticket).error; }

  std::vector<std::uint64_t> shares() const {
    std::vector<std::uint64_t> result;
    for (const NodeRecord& node : map().nodes)
      result.push_back(cluster::primaries_of(map(), node.id));
    return result;
  }

  Instant now{std::chrono::seconds(100)};
  Leader leader;
  std::map<std::uint64_t, NodeReport> reports;
  std::set<std::uint64_t> upgraded;
  std::set<std::uint64_t> without_syncs;
  std::vector<std::uint64_t> silent;
  std::vector<std::uint64_t> deaf;               ///< do not hear the answers to their heartbeats
  bool is_confirmed = true;                      ///< the voters confirm the leader as time passes
  bool newcomers_know = true;                    ///< a node that is activated acknowledges that at once
  bool newcomers_report = true;                  ///< it also sends a heartbeat at once
  bool know_newest_map = false;                  ///< heartbeats name the revision of the newest map
  std::map<std::uint64_t, std::uint64_t> boots;  ///< by node: number of its present process
  ClusterMapPtr proposed;
  std::vector<NodeId> pushed;  ///< the nodes to which maps were sent since the test cleared the list
  std::vector<std::pair<NodeId, PartitionId>> ordered;  ///< the hand-overs ordered since the test cleared the list
  std::map<Ticket, wire::Answer> answers;
  std::size_t changes = 0;

 private:
  template <typename Event>
  void act(Event event) {
    LeaderActions effects;
    event(effects);
    if (effects.propose) {
      REQUIRE(proposed == nullptr);
      REQUIRE(!violation(*effects.propose));
      REQUIRE(effects.propose->revision == map().revision + 1);
      proposed = effects.propose;
    }
    REQUIRE(leader.is_proposing() == (proposed != nullptr));
    pushed.insert(pushed.end(), effects.push.begin(), effects.push.end());
    for (const auto& order : effects.orders) {
      for (const auto& hand_over : order.hand_overs) {
        CHECK(partition(hand_over.partition).primary == order.primary);
        CHECK(partition(hand_over.partition).epoch == hand_over.epoch);
        ordered.emplace_back(order.primary, hand_over.partition);
      }
    }
    for (const auto& reply : effects.replies) {
      REQUIRE(reply.ticket != 0);
      REQUIRE(reply.ticket <= last_ticket_);
      REQUIRE(answers.emplace(reply.ticket, reply.answer).second);
    }
  }
  template <typename Event>
  Ticket ask(Event event) {
    const Ticket ticket = ++last_ticket_;
    act([&](auto& fx) { event(ticket, fx); });
    return ticket;
  }

  Ticket last_ticket_ = 0;
  /// By node: the numbers of its last ask and of the last grant that it heard.
  std::map<std::uint64_t, std::uint64_t> asked_;
  std::map<std::uint64_t, std::uint64_t> heard_;
};

/// Counts the partitions that have the node as a learner.
inline std::uint64_t learners_of(const ClusterMap& map, NodeId node) {
  std::uint64_t count = 0;
  for (const PartitionRecord& record : map.partitions)
    count += static_cast<std::uint64_t>(std::ranges::count(record.learners, node, &LearnerRecord::node));
  return count;
}

inline bool says(const wire::Answer& answer, std::string_view words) {
  return answer.message.find(words) != std::string::npos;
}

}  // namespace dht::testing
