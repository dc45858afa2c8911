// VoterDriver, a node as a voter: which leader it confirms, and when it takes part in an election.
#include "membership/drivers/voter_driver.h"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/manual_scheduler.h>
#include <dht/testing/memory_network.h>

#include "../map/maps.h"
#include "map/map_change.h"

namespace dht::testing {

namespace {

using cluster::LocalMember;
using cluster::VoterDriver;
using std::chrono::milliseconds;
using wire::CallKind;

constexpr NodeId kVoter{2};
constexpr ClusterId kCluster{77};  // the cluster of even_map

/// Node 2 as a voter in a cluster of three nodes.
struct VoterBench {
  static ClusterMapPtr map_of(std::uint64_t leader_term, Revision revision) {
    ClusterMap map = even_map(3, 8);
    map.leader_term = leader_term;
    map.revision = revision;
    return std::make_shared<const ClusterMap>(map);
  }
  /// The node joins the cluster by a map with this leader term, and has accepted nothing.
  void enter(std::uint64_t leader_term) {
    const ClusterMapPtr map = map_of(leader_term, 10);
    member.become(map);
    seat.enter(map, agreement::newcomer_to(*map));
    pass(milliseconds(5000));
  }
  void pass(Duration duration) { scheduler.run_for(duration); }

  wire::Call call(CallKind kind, NodeId from, std::uint64_t leader_term = 0) const {
    wire::Call call;
    call.kind = kind;
    call.node.id = from;
    call.voter = wire::VoterRequest{.cluster = kCluster, .voter = kVoter, .known = 10, .leader_term = leader_term};
    return call;
  }
  /// The node has no disk to wait for, so the answer comes at once.
  wire::Answer answer(const wire::Call& call, bool leads = false) {
    std::optional<wire::Answer> given;
    seat.on_call(call, leads, [&](wire::Answer answer) { given = std::move(answer); });
    return given.value();
  }
  bool confirms(std::uint64_t leader_term, NodeId from = NodeId{1}) {
    return answer(call(CallKind::confirm, from, leader_term)).reply.value().yes;
  }
  /// Node 3 asks the voter for its promise: phase 1 of a round, of an election or not.
  wire::Answer prepare(bool election, bool leads = false, Revision known = 10) {
    wire::Call prepare = call(CallKind::prepare, NodeId{3});
    prepare.voter->known = known;
    prepare.voter->ballot = {.counter = ++counter, .node = NodeId{3}, .boot = 1};
    prepare.voter->election = election;
    return answer(prepare, leads);
  }
  /// Node 3 asks the voter to accept `map`: phase 2.
  wire::VoterReply accept(bool election, ClusterMapPtr map) {
    wire::Call accept = call(CallKind::accept, NodeId{3});
    accept.voter->ballot = {.counter = ++counter, .node = NodeId{3}, .boot = 1};
    accept.voter->election = election;
    accept.map = std::move(map);
    const wire::Answer accepted = answer(accept);
    REQUIRE(accepted.reply.has_value());
    REQUIRE(accepted.reply->yes);
    return *accepted.reply;
  }

  ManualScheduler scheduler;
  MemoryNetwork network{scheduler.timeline()};
  std::unique_ptr<Transport> transport = network.make_transport({"host2", 9876});
  LocalMember member{
      {.id = kVoter, .name = "n2", .address = {"host2", 9876}, .requested = {.partitions = 8, .lease_ms = 1000}},
      scheduler,
      *transport};
  VoterDriver seat{member, [](const ClusterMapPtr&, Duration) {}};
  std::uint64_t counter = 100;
};

}  // namespace

TEST_CASE("a voter confirms the newest leader that it has accepted or knows, and later ones") {
  VoterBench bench;
  bench.enter(3);
  SUBCASE("accepted nothing since it joined: the known map counts") {
    CHECK_FALSE(bench.confirms(2));
    CHECK(bench.confirms(3));
    CHECK(bench.confirms(4));
  }
  SUBCASE("accepted a newer leader, who need not be chosen") {
    bench.accept(true, VoterBench::map_of(4, 11));
    CHECK_FALSE(bench.confirms(3));
    CHECK(bench.confirms(4));
  }
  SUBCASE("accepted a newer leader, but knows that another map was chosen instead") {
    bench.accept(true, VoterBench::map_of(4, 11));
    bench.member.become(VoterBench::map_of(3, 11));
    CHECK(bench.confirms(3));
  }
  SUBCASE("accepted an older map, and knows a newer leader") {
    bench.accept(false, VoterBench::map_of(3, 11));
    bench.member.become(VoterBench::map_of(5, 14));
    CHECK_FALSE(bench.confirms(4));
    CHECK(bench.confirms(5));
  }
}

TEST_CASE("a request for another cluster or for another node is refused") {
  VoterBench bench;
  bench.enter(3);
  wire::Call other_cluster = bench.call(CallKind::confirm, NodeId{1}, 3);
  other_cluster.voter->cluster = ClusterId{78};
  wire::Call other_node = bench.call(CallKind::confirm, NodeId{1}, 3);
  other_node.voter->voter = NodeId{3};
  for (const wire::Call& call : {other_cluster, other_node}) {
    const wire::Answer answer = bench.answer(call);
    CHECK(answer.error == Errc::incompatible);
    CHECK_FALSE(answer.reply.has_value());
  }
}

TEST_CASE("for a lease after a yes a voter takes part in no election, but in other rounds") {
  VoterBench bench;
  bench.enter(3);
  SUBCASE("it has confirmed the leader") { CHECK(bench.confirms(3)); }
  SUBCASE("it has accepted a map") { bench.accept(false, VoterBench::map_of(3, 11)); }
  SUBCASE("it has joined the cluster") {
    bench.seat.enter(bench.member.map(), agreement::newcomer_to(*bench.member.map()));
  }
  bench.pass(milliseconds(999));
  CHECK(bench.prepare(true).error == Errc::conflict);
  CHECK(bench.prepare(true).try_later);
  CHECK(bench.prepare(false).reply.value().yes);
  bench.pass(milliseconds(1));
  CHECK(bench.prepare(true).reply.value().yes);
}

TEST_CASE("a vote lets the same election go on, but forbids the next one for a lease") {
  VoterBench bench;
  bench.enter(3);
  bench.accept(true, VoterBench::map_of(4, 11));
  CHECK(bench.prepare(true, false, 10).reply.value().yes);
  bench.pass(milliseconds(999));
  CHECK(bench.prepare(true, false, 11).error == Errc::conflict);
  bench.pass(milliseconds(1));
  CHECK(bench.prepare(true, false, 11).reply.value().yes);
}

TEST_CASE("a voter that has refused the leader may take part in an election") {
  VoterBench bench;
  bench.enter(3);
  CHECK_FALSE(bench.confirms(2));
  CHECK(bench.prepare(true).reply.value().yes);
}

TEST_CASE("the leader takes part in no election while it holds its lease, but may do so afterwards") {
  VoterBench bench;
  bench.enter(3);
  CHECK(bench.confirms(3, kVoter));
  CHECK(bench.prepare(true, true).error == Errc::conflict);
  CHECK(bench.prepare(true, false).reply.value().yes);
}

TEST_CASE("only a voter that accepts an election tells how long ago it last said yes, also to itself") {
  VoterBench bench;
  bench.enter(3);
  SUBCASE("to the leader") { CHECK(bench.confirms(3)); }
  SUBCASE("to itself") { CHECK(bench.confirms(3, kVoter)); }
  SUBCASE("to a map") { CHECK_FALSE(bench.accept(false, VoterBench::map_of(3, 11)).confirmed_ms_ago.has_value()); }
  bench.pass(std::chrono::microseconds(1'234'900));
  CHECK(bench.accept(true, VoterBench::map_of(4, 12)).confirmed_ms_ago == 1234);
  bench.pass(milliseconds(70));
  CHECK(bench.accept(true, VoterBench::map_of(4, 12)).confirmed_ms_ago == 70);
}

TEST_CASE("a leaving voter stands for election two leases after a healthy one") {
  VoterBench bench;
  cluster::MapChange change(*VoterBench::map_of(1, 10));
  change.begin_leave(kVoter);
  const ClusterMap map = std::move(change).finish();
  bench.member.become(std::make_shared<const ClusterMap>(map));
  bench.seat.enter(bench.member.map(), agreement::newcomer_to(map));
  const auto has_stood_after = [&bench](Duration time) {
    bench.pass(time);
    bench.seat.on_tick({});
    bench.pass(milliseconds(1));
    return bench.answer(bench.call(CallKind::confirm, NodeId{1})).reply.value().promised.node == kVoter;
  };
  CHECK_FALSE(has_stood_after(milliseconds(2900)));
  CHECK(has_stood_after(milliseconds(400)));
}

}  // namespace dht::testing
