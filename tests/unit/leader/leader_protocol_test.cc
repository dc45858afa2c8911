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
  CHECK_FALSE(bench.want_protocol(kWatchProtocol).error);
  bench.choose_all();
  CHECK(bench.map().least_protocol == kCopiesProtocol);

  CHECK(bench.want_protocol(kNewestProtocol).try_later);
  bench.choose_all();
  CHECK(bench.map().least_protocol == kCopiesProtocol);
  bench.pass(milliseconds(200));
  CHECK(bench.want_protocol(kNewestProtocol).try_later);
  bench.choose_all();
  CHECK(bench.map().least_protocol == kNewestProtocol);
  CHECK_FALSE(bench.want_protocol(kNewestProtocol).error);
}

TEST_CASE("a leader sets the least versions 2 and 3 to 4, also beside older members") {
  for (const std::uint16_t stored : {kBaseProtocol, kWatchProtocol}) {
    ClusterMap map = copied_map(3, 4, 2);
    map.least_protocol = stored;
    LeaderBench bench{map};
    bench.pass(milliseconds(200));
    bench.choose_all();
    CHECK(bench.map().least_protocol == kCopiesProtocol);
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
  CHECK(after(hours(0)) == kCopiesProtocol);
  SUBCASE("a member goes back") { member.protocol = wire::kMinProtocolVersion; }
  SUBCASE("a member keeps the version") { member.keeps_protocol = true; }
  CHECK(after(hours(23)) == kCopiesProtocol);
  CHECK(after(hours(100)) == kCopiesProtocol);
  CHECK_FALSE(gate.time_left(now));

  member.protocol = kNewestProtocol;
  member.keeps_protocol = false;
  CHECK(after(hours(0)) == kCopiesProtocol);
  CHECK(after(hours(23)) == kCopiesProtocol);
  CHECK(gate.time_left(now) == hours(1) - milliseconds(2));
  set_state(NodeId{3}, NodeState::down);
  CHECK(after(hours(2)) == kCopiesProtocol);
  set_state(NodeId{3}, NodeState::active);
  CHECK(after(hours(0)) == kTransactionsProtocol);
}

TEST_CASE_FIXTURE(GateBench, "each version has a day of its own, and a member of the last release stops the second") {
  using std::chrono::hours;
  cluster::TrackedMember& member = *members.find(NodeId{3});
  SUBCASE("all are upgraded") {}
  SUBCASE("one runs the last release") { member.protocol = kTransactionsProtocol; }
  CHECK(after(hours(0)) == kCopiesProtocol);
  CHECK(after(hours(24)) == kTransactionsProtocol);
  CHECK_FALSE(gate.time_left(now));  // a new leader would go on from this time
  set_protocol(kTransactionsProtocol);
  CHECK(after(hours(0)) == kTransactionsProtocol);
  CHECK(after(hours(23)) == kTransactionsProtocol);
  CHECK(after(hours(1)) == member.protocol);
}

TEST_CASE("the request of a member of the last release raises the version only to the one that it speaks") {
  LeaderBench bench{copied_map(3, 4, 2)};
  bench.upgraded = {1, 2, 3};
  for (int attempt = 0; attempt < 2; ++attempt) {
    bench.pass(milliseconds(200));
    CHECK(bench.want_protocol(kTransactionsProtocol).try_later);
    bench.choose_all();
  }
  CHECK(bench.map().least_protocol == kTransactionsProtocol);
  CHECK_FALSE(bench.want_protocol(kTransactionsProtocol).error);
}

TEST_CASE_FIXTURE(GateBench, "a node that waits to be admitted delays the raise") {
  CHECK(after({}) == kCopiesProtocol);
  waiting.add(wire::CallKind::join, NodeId{9}, 1, effects);
  CHECK(after(cluster::kUntilProtocolIsRaised) == kCopiesProtocol);
  waiting.answer(wire::CallKind::join, NodeId{9}, {}, effects);
  CHECK(after({}) == kTransactionsProtocol);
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
