// Leader: raising the least protocol version of the cluster.
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "leader/requests/admission.h"
#include "leader/requests/protocol_gate.h"
#include "leader_bench.h"

namespace dht::testing {
namespace {

TEST_CASE("a request raises the protocol version only when every member is upgraded") {
  LeaderBench bench{copied_map(3, 4, 2)};
  bench.upgraded = {1, 3};
  bench.pass(milliseconds(200));
  const wire::Answer refusal = bench.want_protocol(kNewestProtocol);
  CHECK(refusal.error == Errc::incompatible);
  CHECK(refusal.message.ends_with("Upgrade these members: " + bench.map().find(NodeId{2})->name + "."));

  bench.upgraded.insert(2);
  bench.pass(milliseconds(200));
  // A member of release 0.8.0 asks for the version that it speaks.
  CHECK_FALSE(bench.want_protocol(kTransactionsProtocol).error);
  bench.choose_all();
  CHECK(bench.map().least_protocol == kTransactionsProtocol);

  CHECK(bench.want_protocol(kNewestProtocol).try_later);
  bench.choose_all();
  CHECK(bench.map().least_protocol == kTransactionsProtocol);
  bench.pass(milliseconds(200));
  CHECK(bench.want_protocol(kNewestProtocol).try_later);
  bench.choose_all();
  CHECK(bench.map().least_protocol == kNewestProtocol);
  CHECK_FALSE(bench.want_protocol(kNewestProtocol).error);
}

TEST_CASE("a leader sets the least versions 2, 3 and 4 to 6, even beside older members") {
  for (const std::uint16_t stored : {kBaseProtocol, kWatchProtocol, kCopiesProtocol}) {
    ClusterMap map = copied_map(3, 4, 2);
    map.least_protocol = stored;
    LeaderBench bench{map};
    bench.tick();
    bench.choose_all();
    CHECK(bench.map().least_protocol == kTransactionsProtocol);
  }
}

/// A gate with three members that have reported.
struct GateBench {
  GateBench() {
    for (const NodeRecord& node : map->nodes)
      members.find(node.id)->protocol = kNewestProtocol;
  }
  /// Returns the least version that the gate proposes after `time`, and after one more report of each member.
  std::uint16_t after(Duration time) {
    now = now + time;
    CHECK(proposed() == map->least_protocol);
    now = now + milliseconds(1);
    for (const NodeRecord& node : map->nodes)
      members.find(node.id)->reported_time = now;
    return proposed();
  }
  std::uint16_t proposed() {
    const cluster::LeaderContext context{map->leader, map, proposal, leases, members, waiting, now, effects};
    cluster::MapChange change(*map);
    if (gate.update(context)) gate.raise(context, change);
    return change.map().least_protocol;
  }
  void set_protocol(std::uint16_t version) {
    ClusterMap changed = *map;
    changed.least_protocol = version;
    map = std::make_shared<const ClusterMap>(std::move(changed));
  }
  void set_state(NodeId node, NodeState state) {
    ClusterMap changed = *map;
    std::vector<NodeRecord> nodes(changed.nodes.begin(), changed.nodes.end());
    nodes.at(changed.index_of(node)).state = state;
    changed.nodes = std::move(nodes);
    map = std::make_shared<const ClusterMap>(std::move(changed));
  }

  Instant now{};
  ClusterMapPtr map = std::make_shared<const ClusterMap>(copied_map(3, 4, 2));
  ClusterMapPtr proposal;
  lease::LeaseTable leases{map->leader, LeaderBench::kLease, *map, now, LeaderBench::kLease};
  cluster::MemberTracker members{map->leader, *map};
  cluster::WaitingCalls waiting;
  cluster::LeaderActions effects;
  cluster::ProtocolGate gate{std::nullopt, now};
};

TEST_CASE_FIXTURE(GateBench, "the leader raises the protocol version a day after the last member was upgraded") {
  using std::chrono::hours;
  cluster::TrackedMember& member = *members.find(NodeId{3});
  CHECK(after(hours(0)) == kTransactionsProtocol);
  SUBCASE("a member goes back") { member.protocol = wire::kMinProtocolVersion; }
  SUBCASE("a member keeps the version") { member.keeps_protocol = true; }
  CHECK(after(hours(23)) == kTransactionsProtocol);
  CHECK(after(hours(100)) == kTransactionsProtocol);
  CHECK_FALSE(gate.time_left(now));

  member.protocol = kNewestProtocol;
  member.keeps_protocol = false;
  CHECK(after(hours(0)) == kTransactionsProtocol);
  CHECK(after(hours(23)) == kTransactionsProtocol);
  CHECK(gate.time_left(now) == hours(1) - milliseconds(2));
  set_state(NodeId{3}, NodeState::down);
  CHECK(after(hours(2)) == kTransactionsProtocol);
  set_state(NodeId{3}, NodeState::active);
  CHECK(after(hours(0)) == kNewestProtocol);
  CHECK_FALSE(gate.time_left(now));  // a new leader would go on from this time
}

TEST_CASE_FIXTURE(GateBench, "no member delays the raise to version 6") {
  SUBCASE("one keeps the version") { members.find(NodeId{3})->keeps_protocol = true; }
  SUBCASE("one runs the last release") { members.find(NodeId{3})->protocol = wire::kMinProtocolVersion; }
  SUBCASE("one is down") { set_state(NodeId{3}, NodeState::down); }
  for (const std::uint16_t stored : {kBaseProtocol, kWatchProtocol, kCopiesProtocol}) {
    set_protocol(stored);
    CHECK(proposed() == kTransactionsProtocol);
  }
}

TEST_CASE_FIXTURE(GateBench, "a new leader goes on with the day of version 7, but not with that of version 6") {
  using std::chrono::hours;
  gate = cluster::ProtocolGate(hours(1), now);
  Duration left = hours(1);
  SUBCASE("version 7") {}
  SUBCASE("version 6") {
    set_protocol(kCopiesProtocol);
    CHECK(proposed() == kTransactionsProtocol);
    CHECK_FALSE(gate.time_left(now));
    set_protocol(kTransactionsProtocol);
    left = cluster::kUntilProtocolIsRaised;
  }
  CHECK(after({}) == kTransactionsProtocol);
  CHECK(after(left - milliseconds(10)) == kTransactionsProtocol);
  CHECK(after(milliseconds(10)) == kNewestProtocol);
}

TEST_CASE("the request of a member of the last release raises the version only to the one that it speaks") {
  ClusterMap map = copied_map(3, 4, 2);
  map.least_protocol = kCopiesProtocol;
  LeaderBench bench{map};
  bench.upgraded = {1, 2, 3};
  for (int attempt = 0; attempt < 2; ++attempt) {
    bench.pass(milliseconds(200));
    CHECK(bench.want_protocol(kTransactionsProtocol).try_later);
  }
  bench.choose_all();
  CHECK(bench.map().least_protocol == kTransactionsProtocol);
  CHECK_FALSE(bench.want_protocol(kTransactionsProtocol).error);
}

TEST_CASE_FIXTURE(GateBench, "a node that waits to be admitted delays the raise") {
  CHECK(after({}) == kTransactionsProtocol);
  waiting.add(wire::CallKind::join, NodeId{9}, 1, effects);
  CHECK(after(cluster::kUntilProtocolIsRaised) == kTransactionsProtocol);
  waiting.answer(wire::CallKind::join, NodeId{9}, {}, effects);
  CHECK(after({}) == kNewestProtocol);
}

TEST_CASE("a node of an older release cannot join a cluster with the newest protocol version") {
  ClusterMap map = copied_map(3, 4, 2);
  wire::Call join{.node = {.id = NodeId{9}, .name = "old", .address = {"old", 1}}};
  join.protocol = wire::kMinProtocolVersion;
  CHECK_FALSE(cluster::judge_call(join, 0, map, 0));
  map.least_protocol = kNewestProtocol;
  CHECK(cluster::judge_call(join, 0, map, 0).value_or(wire::Answer{}).error == Errc::incompatible);
}

}  // namespace
}  // namespace dht::testing
