// Leader: how nodes join the cluster.
#include <string>

#include <doctest/doctest.h>

#include "leader_bench.h"

namespace dht::testing {

TEST_CASE("a newcomer is listed as joining, and gets the map as soon as that is chosen") {
  LeaderBench bench(even_map(2, 8));
  const Ticket ticket = bench.join(3);
  CHECK_FALSE(bench.is_answered(ticket));
  CHECK_FALSE(bench.lists(3));
  REQUIRE(bench.choose());
  REQUIRE(bench.is_ok(ticket));
  CHECK(bench.answer(ticket).map->find(NodeId{3})->state == NodeState::joining);
  CHECK(bench.answer(ticket).map->find(NodeId{3})->address == node_record(3).address);
  CHECK_FALSE(bench.choose());
}

TEST_CASE("a newcomer that requests other settings than the cluster's is refused, and the message names both") {
  LeaderBench bench(even_map(2, 8));
  auto call = LeaderBench::join_call(3);
  call.requested.partitions = 16;
  const Ticket partitions = bench.join(call);
  CHECK(bench.error(partitions) == Errc::incompatible);
  CHECK_FALSE(bench.answer(partitions).try_later);
  CHECK(says(bench.answer(partitions), "has 16 partitions"));
  CHECK(says(bench.answer(partitions), "founded with 8"));
  call.requested.partitions = 8;
  call.requested.replicas = 3;
  const Ticket replicas = bench.join(call);
  CHECK(bench.error(replicas) == Errc::incompatible);
  CHECK(says(bench.answer(replicas), "copies"));
  CHECK(bench.proposed == nullptr);
  call.requested.replicas = 1;
  call.requested.when_full = WhenFull::evict;
  const Ticket evicting = bench.join(call);
  CHECK(bench.error(evicting) == Errc::incompatible);
  CHECK(says(bench.answer(evicting), "has --when-full evict, but the cluster was founded with --when-full refuse"));
  call.requested.when_full = WhenFull::refuse;
  call.requested.partitioner = "by-length";
  const Ticket partitioner = bench.join(call);
  CHECK(bench.error(partitioner) == Errc::incompatible);
  CHECK(says(bench.answer(partitioner),
             "has the partitioner \"by-length\", but the cluster was founded with \"hash-slots\""));
  call.requested.partitioner = "hash-slots";
  const Ticket same = bench.join(call);
  bench.choose_all();
  CHECK(bench.is_ok(same));
}

TEST_CASE("a newcomer whose clock is more than a minute ahead is refused, but not one whose clock is behind") {
  LeaderBench bench(even_map(1, 8));
  auto call = LeaderBench::join_call(2);
  call.wall_ms = LeaderBench::kWallMs + 60'001;
  const Ticket ahead = bench.join(call);
  CHECK(bench.error(ahead) == Errc::incompatible);
  CHECK(says(bench.answer(ahead), "60 seconds ahead"));
  call.wall_ms = LeaderBench::kWallMs + 60'000;
  const Ticket barely = bench.join(call);
  bench.choose_all();
  CHECK(bench.is_ok(barely));
  call = LeaderBench::join_call(3);
  call.wall_ms = 5;
  const Ticket behind = bench.join(call);
  bench.choose_all();
  CHECK(bench.is_ok(behind));
}

TEST_CASE("a join without id, valid name or address is refused") {
  LeaderBench bench(even_map(1, 8));
  auto call = LeaderBench::join_call(2);
  SUBCASE("id") { call.node.id = {}; }
  SUBCASE("name") { call.node.name = "a,b"; }
  SUBCASE("no name") { call.node.name.clear(); }
  SUBCASE("host") { call.node.address.host.clear(); }
  SUBCASE("port") { call.node.address.port = 0; }
  CHECK(bench.error(bench.join(call)) == Errc::invalid_argument);
  CHECK(bench.proposed == nullptr);
}

TEST_CASE("a name that a living member has at another address is refused") {
  LeaderBench bench(even_map(2, 8));
  auto call = LeaderBench::join_call(3);
  call.node.name = "n2";
  const Ticket ticket = bench.join(call);
  CHECK(bench.error(ticket) == Errc::conflict);
  CHECK_FALSE(bench.answer(ticket).try_later);
  CHECK(bench.answer(ticket).message == "a member named n2 already runs at host2:9876; choose another --name");
}

TEST_CASE("a node that restarts under its name and address is let in when its predecessor counts as dead") {
  LeaderBench bench(even_map(2, 1));
  auto call = LeaderBench::join_call(3);
  call.node.name = "n2";
  call.node.address = node_record(2).address;
  const Ticket early = bench.join(call);
  CHECK(bench.error(early) == Errc::conflict);
  CHECK(bench.answer(early).try_later);
  bench.let_die(2);
  const Ticket late = bench.join(call);
  REQUIRE(bench.choose());
  CHECK(bench.is_ok(late));
  CHECK_FALSE(bench.lists(2));
  CHECK(bench.state(3) == NodeState::joining);
}

TEST_CASE("a dead member with partitions stays in the map, and a newcomer may take its name") {
  LeaderBench bench(even_map(2, 8));
  bench.let_die(2);
  auto call = LeaderBench::join_call(3);
  call.node.name = "n2";
  const Ticket ticket = bench.join(call);
  bench.choose_all();
  CHECK(bench.is_ok(ticket));
  CHECK(bench.state(2) == NodeState::down);
  CHECK(bench.state(3) == NodeState::joining);
  CHECK(bench.map().find_name("n2")->id == NodeId{3});
  CHECK(bench.shares() == std::vector<std::uint64_t>{4, 4, 0});
}

TEST_CASE("a member that is down becomes active again when it echoes a grant of this leader") {
  ClusterMap map = even_map(2, 8);
  map.nodes.edit(1).state = NodeState::down;
  LeaderBench bench(map);
  CHECK(bench.proposed == nullptr);  // node 2 has asked, but echoed no grant yet
  bench.heartbeat(2);
  bench.choose_all();
  CHECK(bench.state(2) == NodeState::active);
  CHECK(bench.shares() == std::vector<std::uint64_t>{4, 4});
  CHECK(learners_of(bench.map(), NodeId{1}) == 0);
}

TEST_CASE("two newcomers of one name: the first is let in, the second refused") {
  LeaderBench bench(even_map(1, 8));
  const Ticket blocker = bench.join(9);
  const Ticket first = bench.join(2);
  auto call = LeaderBench::join_call(3);
  call.node.name = "n2";
  const Ticket second = bench.join(call);
  bench.choose_all();
  CHECK(bench.is_ok(blocker));
  CHECK(bench.is_ok(first));
  CHECK(bench.error(second) == Errc::conflict);
  CHECK(says(bench.answer(second), "host2:9876"));
}

TEST_CASE("a closed leader tells newcomers to try later, and lets nodes go on that are listed as joining") {
  LeaderBench bench(even_map(2, 8));
  bench.join(3);
  bench.choose_all();
  const Ticket unlisted = bench.join(4);  // proposed, not chosen yet
  const Ticket waiting = bench.join(5);
  bench.leader.set_closed(true);
  const Ticket late = bench.join(6);
  CHECK(bench.error(late) == Errc::conflict);
  CHECK(bench.answer(late).try_later);
  const Ticket activated = bench.activate(3);
  bench.choose_all();
  CHECK(bench.is_ok(unlisted));
  CHECK(bench.error(waiting) == Errc::conflict);
  CHECK(bench.answer(waiting).try_later);
  CHECK(bench.is_ok(activated));
}

TEST_CASE("while the leadership is handed over newcomers are told to try later") {
  LeaderBench bench(even_map(2, 8));
  bench.leader.resign();
  const Ticket ticket = bench.join(3);
  CHECK(bench.error(ticket) == Errc::conflict);
  CHECK(bench.answer(ticket).try_later);
  CHECK(bench.proposed == nullptr);
}

TEST_CASE("a repeated join is answered again, and the earlier call is told to try later") {
  LeaderBench bench(even_map(2, 8));
  const Ticket first = bench.join(3);
  const Ticket second = bench.join(3);
  CHECK(bench.error(first) == Errc::conflict);
  CHECK(bench.answer(first).try_later);
  bench.choose_all();
  CHECK(bench.is_ok(second));
  const Ticket third = bench.join(3);
  CHECK(bench.is_ok(third));
  CHECK(bench.answer(third).map == bench.leader.map());
  CHECK(bench.proposed == nullptr);
}

TEST_CASE("a node whose join failed after its activation is removed and let in again") {
  LeaderBench bench(even_map(3, 8));
  bench.join(4);
  bench.choose_all();
  bench.activate(4);
  bench.choose_all();
  REQUIRE(learners_of(bench.map(), NodeId{4}) > 0);
  const Ticket ticket = bench.join(4);
  bench.choose_all();
  REQUIRE(bench.is_ok(ticket));
  CHECK(bench.answer(ticket).map->find(NodeId{4})->state == NodeState::joining);
  CHECK(learners_of(bench.map(), NodeId{4}) == 0);
}

TEST_CASE("a node that joins again and already has a vote loses the vote first") {
  LeaderBench bench(even_map(2, 8));
  bench.join(3);
  bench.choose_all();
  bench.activate(3);
  bench.choose_all();
  bench.pass(milliseconds(100));
  bench.choose_all();
  REQUIRE(bench.map().is_voter(NodeId{3}));
  const Ticket ticket = bench.join(3);
  bench.choose_all();
  REQUIRE(bench.is_ok(ticket));
  CHECK(bench.state(3) == NodeState::joining);
  CHECK_FALSE(bench.map().is_voter(NodeId{3}));
}

TEST_CASE("a new member that was called down can ask for its activation again, or join again") {
  LeaderBench bench(even_map(2, 8));
  bench.newcomers_know = false;
  bench.join(3);
  bench.choose_all();
  bench.activate(3);
  bench.choose_all();
  bench.let_die(3);
  REQUIRE(bench.state(3) == NodeState::down);
  SUBCASE("it asks for its activation again") {
    const Ticket ticket = bench.activate(3);
    REQUIRE(bench.is_ok(ticket));
    CHECK(bench.answer(ticket).map == bench.leader.map());
  }
  SUBCASE("it has given up and joins again") {
    const Ticket ticket = bench.join(3);
    bench.choose_all();
    REQUIRE(bench.is_ok(ticket));
    CHECK(bench.state(3) == NodeState::joining);
  }
}

TEST_CASE("a member that holds partitions, the leader and a leaving member cannot join") {
  LeaderBench bench(even_map(3, 8));
  CHECK(bench.error(bench.join(2)) == Errc::conflict);
  CHECK(bench.error(bench.join(1)) == Errc::conflict);
  bench.let_die(2);
  CHECK(bench.error(bench.join(2)) == Errc::conflict);
  CHECK(bench.map().find(NodeId{2})->state == NodeState::down);
  bench.silent.clear();
  bench.pass(milliseconds(100));
  bench.choose_all();
  bench.leave(3);
  bench.choose();
  const Ticket leaving = bench.join(3);
  CHECK(bench.error(leaving) == Errc::conflict);
  CHECK(bench.answer(leaving).try_later);
}

TEST_CASE("a newcomer is told to drop copies if a living member may hold copies of the newcomer's cluster") {
  LeaderBench bench(even_map(3, 8));
  bench.reports[3].copies_of = {ClusterId{1004}, ClusterId{5}};
  bench.heartbeat(3);
  const Ticket with_copies = bench.join(4);
  const Ticket without = bench.join(6);
  auto call = LeaderBench::join_call(7);
  call.from = {};
  const Ticket from_nowhere = bench.join(call);
  bench.choose_all();
  CHECK(bench.answer(with_copies).drop_copies);
  CHECK_FALSE(bench.answer(without).drop_copies);
  CHECK_FALSE(bench.answer(from_nowhere).drop_copies);
  bench.let_die(3);
  const Ticket holder_dead = bench.join(8);
  bench.choose_all();
  CHECK(bench.is_ok(holder_dead));
  auto again = LeaderBench::join_call(9);
  again.from = ClusterId{1004};
  const Ticket copies_unreachable = bench.join(again);
  bench.choose_all();
  CHECK_FALSE(bench.answer(copies_unreachable).drop_copies);
}

TEST_CASE("a newcomer is answered only when all living members have told whether they hold copies") {
  LeaderBench bench(even_map(2, 8));
  bench.join_fully(3);
  bench.join(4);
  bench.choose_all();
  bench.newcomers_report = false;
  bench.activate(4);
  bench.choose_all();  // node 4 is a member and has not reported
  const Ticket ticket = bench.join(5);
  bench.choose_all();
  CHECK(bench.state(5) == NodeState::joining);
  CHECK_FALSE(bench.is_answered(ticket));
  bool holds_copies = false;
  SUBCASE("it holds some") {
    holds_copies = true;
    bench.reports[4].copies_of = {ClusterId{1005}};
    bench.heartbeat(4);
  }
  SUBCASE("it holds none") { bench.heartbeat(4); }
  SUBCASE("it falls silent and is called down") { bench.let_die(4); }
  REQUIRE(bench.is_ok(ticket));
  CHECK(bench.answer(ticket).drop_copies == holds_copies);
}

TEST_CASE("an activation is answered with the map when it is chosen, and at once if it was done before") {
  LeaderBench bench(even_map(2, 8));
  bench.join(3);
  bench.choose_all();
  const Ticket ticket = bench.activate(3);
  CHECK_FALSE(bench.is_answered(ticket));
  bench.choose();
  REQUIRE(bench.is_ok(ticket));
  CHECK(bench.answer(ticket).map->find(NodeId{3})->state == NodeState::active);
  CHECK(bench.is_ok(bench.activate(3)));
  CHECK(bench.is_ok(bench.activate(2)));
}

TEST_CASE("a new member gets no partitions before it has acknowledged that it is active") {
  LeaderBench bench(even_map(2, 8));
  bench.newcomers_know = false;
  bench.join(3);
  bench.choose_all();
  bench.activate(3);
  bench.choose_all();
  bench.pass(milliseconds(500));
  CHECK(bench.state(3) == NodeState::active);
  CHECK(bench.proposed == nullptr);
  CHECK(bench.leader.successors(bench.now) == std::vector{NodeId{2}});
  const Ticket ticket = bench.settle(3);
  CHECK_FALSE(bench.is_answered(ticket));
  bench.acknowledge(3);
  bench.choose();
  CHECK(learners_of(bench.map(), NodeId{3}) == 2);
}

TEST_CASE("the activation of a node that the map does not list fails, and the message says to join again") {
  LeaderBench bench(even_map(2, 8));
  const Ticket unknown = bench.activate(3);
  CHECK(bench.error(unknown) == Errc::not_applied);
  CHECK(says(bench.answer(unknown), "start the join again"));
}

TEST_CASE("a joining node that falls silent is taken out of the map") {
  LeaderBench bench(even_map(2, 8));
  bench.join(3);
  bench.choose_all();
  bench.pass(LeaderBench::kLease * 3);
  CHECK(bench.lists(3));  // its heartbeats keep it
  bench.let_die(3);
  bench.choose_all();
  CHECK_FALSE(bench.lists(3));
  CHECK(bench.leader.statistics(bench.now).operations.empty());
  CHECK(bench.error(bench.activate(3)) == Errc::not_applied);
}

TEST_CASE("a joining node that gives up is removed, and may join again") {
  LeaderBench bench(even_map(2, 8));
  bench.join(3);
  bench.choose_all();
  const Ticket abandoned = bench.abandon(3);
  CHECK_FALSE(bench.is_answered(abandoned));
  const Ticket again = bench.join(3);
  CHECK_FALSE(bench.is_answered(again));
  bench.choose();
  CHECK_FALSE(bench.lists(3));
  CHECK(bench.is_ok(abandoned));
  bench.choose_all();
  CHECK(bench.is_ok(again));
  CHECK(bench.state(3) == NodeState::joining);
}

TEST_CASE("a node can give up its join before that is chosen, but not after its activation") {
  LeaderBench bench(even_map(2, 8));
  const Ticket joining = bench.join(3);
  const Ticket early = bench.abandon(3);
  CHECK(bench.error(joining) == Errc::cancelled);
  CHECK_FALSE(bench.is_answered(early));  // the change under way lists node 3
  bench.choose_all();
  CHECK(bench.is_ok(early));
  CHECK_FALSE(bench.lists(3));
  CHECK(bench.error(bench.abandon(2)) == Errc::conflict);
  CHECK(bench.is_ok(bench.abandon(9)));
}

TEST_CASE("if a node gives up during its activation, the answers say what was chosen") {
  LeaderBench bench(even_map(2, 8));
  bench.join(3);
  bench.choose_all();
  const Ticket activated = bench.activate(3);
  const Ticket abandoned = bench.abandon(3);
  CHECK_FALSE(bench.is_answered(activated));
  CHECK_FALSE(bench.is_answered(abandoned));
  bench.choose();
  CHECK(bench.is_ok(activated));
  CHECK(bench.error(abandoned) == Errc::conflict);
  CHECK(bench.state(3) == NodeState::active);
}

TEST_CASE("a join has settled when no move is left and every alive member has acknowledged the newest map") {
  LeaderBench bench(even_map(2, 8));
  bench.join(3);
  bench.choose_all();
  const Ticket early = bench.settle(3);
  bench.activate(3);
  bench.choose_all();
  CHECK_FALSE(bench.is_answered(early));
  const Ticket ticket = bench.settle(3);
  bench.heartbeat(3);
  bench.run_moves();
  CHECK(bench.shares() == std::vector<std::uint64_t>{3, 3, 2});
  CHECK_FALSE(bench.is_answered(ticket));
  bench.acknowledge(1);
  bench.acknowledge(2);
  CHECK_FALSE(bench.is_answered(ticket));
  CHECK(bench.leader.statistics(bench.now).operations.size() == 1);
  bench.acknowledge(3);
  CHECK(bench.is_ok(ticket));
  CHECK(bench.leader.statistics(bench.now).operations.empty());
  CHECK(bench.is_ok(bench.settle(3)));
}

TEST_CASE("settling waits neither for silent members nor for joining nodes") {
  LeaderBench bench(even_map(3, 8));
  bench.let_die(3);
  bench.join(5);
  bench.join(4);
  bench.choose_all();
  bench.activate(4);
  const Ticket ticket = bench.settle(4);
  bench.run_moves();
  for (const std::uint64_t node : {1u, 2u, 4u})
    bench.acknowledge(node);
  CHECK(bench.is_ok(ticket));
  CHECK(bench.shares() == std::vector<std::uint64_t>{2, 2, 2, 2, 0});  // what node 3 holds stays with it
}

TEST_CASE("a node that is not a member cannot settle") {
  LeaderBench bench(even_map(2, 8));
  CHECK(bench.error(bench.settle(3)) == Errc::not_applied);
  bench.join(3);
  bench.choose_all();
  const Ticket ticket = bench.settle(3);
  CHECK_FALSE(bench.is_answered(ticket));
  bench.let_die(3);
  bench.choose_all();
  CHECK(bench.error(ticket) == Errc::not_applied);
}

TEST_CASE("a member that is down while it settles is told to try later") {
  LeaderBench bench(even_map(2, 8));
  bench.join_fully(3);
  bench.let_die(3);
  const Ticket down = bench.settle(3);
  CHECK(bench.error(down) == Errc::not_applied);
  CHECK(bench.answer(down).try_later);
  bench.silent.clear();
  bench.pass(milliseconds(50));
  bench.choose_all();
  bench.acknowledge_all();
  CHECK(bench.is_ok(bench.settle(3)));
}

TEST_CASE("the progress of a join is the number of moves done, of those planned at its activation") {
  LeaderBench bench(even_map(2, 8), 1);
  const Instant begun = bench.now;
  bench.join(3);
  CHECK(bench.leader.statistics(bench.now).operations.size() == 1);
  bench.choose_all();
  bench.activate(3);
  bench.choose_all();
  bench.now = begun + milliseconds(40);
  auto operations = bench.leader.statistics(bench.now).operations;
  REQUIRE(operations.size() == 1);
  CHECK(operations[0] == JoinLeaveProgress{true, NodeId{3}, "n3", 0, 2, 40});
  for (PartitionId p = 0; p < 8; ++p) {
    if (bench.partition(p).learners.empty()) continue;
    bench.report_level(p);
    bench.report_stopped(p);
    bench.choose();
    break;
  }
  operations = bench.leader.statistics(bench.now).operations;
  REQUIRE(operations.size() == 1);
  CHECK(operations[0] == JoinLeaveProgress{true, NodeId{3}, "n3", 1, 2, 40});
}

TEST_CASE("several joins run at the same time, and each node gets its share") {
  LeaderBench bench(even_map(1, 8));
  for (const std::uint64_t node : {2u, 3u, 4u})
    bench.join(node);
  bench.choose_all();
  CHECK(bench.changes == 2);  // the first at once, the two others together
  for (const std::uint64_t node : {4u, 2u, 3u})
    bench.activate(node);
  bench.run_moves();
  CHECK(bench.shares() == std::vector<std::uint64_t>{2, 2, 2, 2});
}

TEST_CASE("a new leader goes on with the joins that the map lists") {
  ClusterMap map = even_map(2, 8);
  map.nodes.push_back(node_record(3, NodeState::joining));
  LeaderBench bench(map);
  CHECK(bench.leader.statistics(bench.now).operations.size() == 1);
  const Ticket ticket = bench.activate(3);
  bench.choose_all();
  CHECK(bench.is_ok(ticket));
}

}  // namespace dht::testing
