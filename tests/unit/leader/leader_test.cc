// Leader: how it proposes changes, spreads maps and answers heartbeats.
#include <doctest/doctest.h>

#include "leader_bench.h"
#include "map/map_change.h"

namespace dht::testing {

namespace {

wire::Call heartbeat_call(std::uint64_t node, Revision revision) {
  wire::Call call;
  call.kind = wire::CallKind::heartbeat;
  call.node.id = NodeId{node};
  call.heartbeat.revision = revision;
  return call;
}

wire::Answer answer_to(LeaderBench& bench, const wire::Call& call) { return bench.answer(bench.heartbeat(call)); }

}  // namespace

TEST_CASE("one change is under way at a time, and later requests go into the next one") {
  LeaderBench bench(even_map(1, 8));
  bench.join(2);
  const ClusterMapPtr first = bench.proposed;
  bench.join(3);
  bench.join(4);
  CHECK(bench.proposed == first);
  bench.choose();
  CHECK(bench.map().nodes.size() == 2);
  bench.choose();
  CHECK(bench.map().nodes.size() == 4);
  CHECK(bench.proposed == nullptr);
}

TEST_CASE("a refused proposal is made anew on the map that the register holds") {
  LeaderBench bench(even_map(2, 8));
  const Ticket ticket = bench.join(3);
  cluster::MapChange other(bench.map());
  other.add_joining(node_record(9));
  bench.refuse(std::make_shared<const ClusterMap>(std::move(other).finish()));
  REQUIRE(bench.proposed != nullptr);
  bench.choose_all();
  CHECK(bench.lists(9));
  CHECK(bench.lists(3));
  CHECK(bench.is_ok(ticket));
}

TEST_CASE("a proposal that was refused without a newer map is made again at the next event, not at once") {
  LeaderBench bench(even_map(2, 8));
  const Ticket ticket = bench.join(3);
  bench.refuse(bench.leader.map());
  CHECK(bench.proposed == nullptr);
  bench.tick();
  REQUIRE(bench.proposed != nullptr);
  bench.refuse(nullptr);
  CHECK(bench.proposed == nullptr);
  bench.tick();
  bench.choose_all();
  CHECK(bench.is_ok(ticket));
}

TEST_CASE("a proposal that is called refused but is the newest map counts as chosen") {
  LeaderBench bench(even_map(2, 8));
  const Ticket ticket = bench.join(3);
  bench.refuse(ClusterMapPtr(bench.proposed));
  CHECK(bench.is_ok(ticket));
  CHECK(bench.proposed == nullptr);
}

TEST_CASE("a deposed leader proposes nothing any more") {
  LeaderBench bench(even_map(2, 8));
  bench.join(3);
  cluster::MapChange change(bench.map());
  change.set_leader(NodeId{2});
  bench.refuse(std::make_shared<const ClusterMap>(std::move(change).finish()));
  bench.tick();
  CHECK(bench.proposed == nullptr);
}

TEST_CASE("a new map is sent at once to all other members, and again to those that do not acknowledge it") {
  LeaderBench bench(even_map(3, 8));
  bench.join(4);
  bench.choose_all();
  CHECK(bench.pushed == std::vector{NodeId{2}, NodeId{3}});
  bench.pushed.clear();
  bench.acknowledge(2);
  bench.pass(milliseconds(100));
  CHECK(bench.pushed.empty());
  bench.pass(milliseconds(50));
  CHECK(bench.pushed == std::vector{NodeId{3}});
  bench.pushed.clear();
  bench.pass(milliseconds(150));
  CHECK(bench.pushed == std::vector{NodeId{3}});
  bench.acknowledge(3);
  bench.pushed.clear();
  bench.pass(milliseconds(500));
  CHECK(bench.pushed.empty());
}

TEST_CASE("a member that is down is sent the newest map once a second, until it speaks") {
  LeaderBench bench(even_map(2, 8));
  bench.let_die(2);
  bench.join(3);
  bench.choose_all();
  bench.pushed.clear();
  bench.pass(milliseconds(500));
  CHECK(bench.pushed.empty());
  bench.pass(milliseconds(3000));
  CHECK(std::count(bench.pushed.begin(), bench.pushed.end(), NodeId{2}) == 3);
  bench.pushed.clear();
  bench.silent.clear();
  bench.heartbeat(2);
  bench.choose_all();
  CHECK(std::count(bench.pushed.begin(), bench.pushed.end(), NodeId{2}) >= 1);
}

TEST_CASE("each member is told once that another member is full, and once that it has room again") {
  LeaderBench bench(even_map(3, 8));
  auto report = heartbeat_call(2, bench.map().revision);
  auto question = heartbeat_call(3, bench.map().revision);
  for (const auto condition : {wire::MemberCondition::full, wire::MemberCondition::normal}) {
    report.report.is_full = condition == wire::MemberCondition::full;
    answer_to(bench, report);
    const wire::ConditionUpdate update = answer_to(bench, question).heartbeat.conditions.value();
    CHECK(update.changes == std::vector{wire::ConditionChange{NodeId{2}, condition}});
    question.heartbeat.conditions_version = update.version;
    answer_to(bench, report);
    CHECK_FALSE(answer_to(bench, question).heartbeat.conditions);
  }
}

TEST_CASE("only the primaries of a member's copies are told that it must evict") {
  ClusterMap map = copied_map(4);
  map.settings.when_full = WhenFull::evict;
  LeaderBench bench(map);
  auto call = heartbeat_call(3, map.revision);
  call.report.eviction_ppm = 70;
  answer_to(bench, call);
  CHECK(answer_to(bench, heartbeat_call(2, map.revision)).heartbeat.eviction_ppm == wire::NodeNumbers{{NodeId{3}, 70}});
  CHECK(answer_to(bench, heartbeat_call(4, map.revision)).heartbeat.eviction_ppm.empty());
}

TEST_CASE("the answer to a heartbeat has the other members' number of entries, and the map if it is newer") {
  LeaderBench bench(even_map(2, 8));
  bench.join(3);
  bench.choose_all();
  auto call = heartbeat_call(2, bench.map().revision);
  call.report.statistics = {.entries = 5, .bytes = 77};
  wire::Answer answer = answer_to(bench, call);
  CHECK(answer.map == nullptr);
  CHECK(answer.heartbeat.entries_elsewhere == 0);
  for (const std::uint64_t joining_or_unknown : {3U, 99U}) {
    answer = answer_to(bench, heartbeat_call(joining_or_unknown, 1));
    CHECK(answer.map == bench.leader.map());
    CHECK(answer.heartbeat.entries_elsewhere == 5);
  }
  CHECK(bench.leader.statistics(bench.now).members.at(1) == MemberStatistics{NodeId{2}, call.report.statistics});
}

TEST_CASE("the answer to a heartbeat calls the table unused only if each member has always reported that") {
  LeaderBench bench(even_map(2, 8));
  Leader leader(NodeId{1}, bench.leader.map(), {.lease = std::chrono::seconds(2)}, bench.now, {});
  const auto answer_for = [&](std::uint64_t node, TableUse use, bool holds_lease = false) {
    auto call = heartbeat_call(node, bench.map().revision);
    call.report.use = use;
    call.heartbeat.lease_ask = {.number = 1, .holds_lease = holds_lease};
    LeaderActions effects;
    leader.on_heartbeat(1, call, bench.now, effects, true);
    leader.on_tick(bench.now, effects);
    leader.on_heartbeat(2, call, bench.now, effects, true);
    return effects.replies.back().answer;
  };
  CHECK(answer_for(1, TableUse::unused).heartbeat.lacks_reports);
  const wire::Answer of_all = answer_for(2, TableUse::unused);
  CHECK((of_all.use == TableUse::unused && !of_all.heartbeat.lacks_reports));
  for (const TableUse use : {TableUse::unknown, TableUse::used}) {
    CHECK(answer_for(2, use).use == use);
    const wire::Answer news = answer_for(2, TableUse::unused, true);
    CHECK((news.use == use && !news.heartbeat.lacks_reports));
  }
}

TEST_CASE("a member's heartbeat acknowledges a revision; that of a joining node is about its own cluster") {
  LeaderBench bench(even_map(2, 8));
  bench.join(3);
  bench.choose_all();
  answer_to(bench, heartbeat_call(3, 1'000'000));
  bench.activate(3);
  const Ticket ticket = bench.settle(3);
  bench.run_moves();
  bench.acknowledge(1);
  answer_to(bench, heartbeat_call(2, bench.map().revision));
  CHECK_FALSE(bench.is_answered(ticket));
  answer_to(bench, heartbeat_call(3, bench.map().revision));
  CHECK(bench.is_ok(ticket));
}

TEST_CASE("heartbeats that bring no news cause no change") {
  LeaderBench bench(even_map(3, 8));
  bench.pass(milliseconds(5000));
  CHECK(bench.proposed == nullptr);
  CHECK(bench.map().revision == 1);
}

TEST_CASE("a resigned leader makes no proposal until it resumes, and names alive, active successors") {
  ClusterMap map = even_map(5, 8);
  map.nodes.edit(1).state = NodeState::leaving;
  LeaderBench bench(map);
  bench.choose_all();
  using Nodes = std::vector<NodeId>;
  CHECK(bench.leader.successors(bench.now) == Nodes{NodeId{3}, NodeId{4}, NodeId{5}});
  bench.acknowledge(4);
  CHECK(bench.leader.successors(bench.now) == Nodes{NodeId{4}, NodeId{3}, NodeId{5}});  // node 4 has the newest map
  bench.let_die(4);
  CHECK(bench.leader.successors(bench.now) == Nodes{NodeId{3}, NodeId{5}});
  bench.choose_all();
  bench.leader.resign();
  const Ticket ticket = bench.leave(5);
  bench.tick();
  CHECK(bench.proposed == nullptr);
  CHECK_FALSE(bench.is_answered(ticket));
  LeaderActions effects;
  bench.leader.resume(bench.now, effects);
  bench.proposed = effects.propose;
  CHECK(bench.proposed != nullptr);
  bench.run_moves();
}

TEST_CASE("a member whose leave was refused is the last choice as a successor") {
  ClusterMap map = durable(copied_map(3, 4, 1));
  map.copies = {.replicas = 4, .minimum = 3, .wanted_minimum = 3};
  LeaderBench bench(map);
  using Nodes = std::vector<NodeId>;
  CHECK(bench.leader.successors(bench.now) == Nodes{NodeId{2}, NodeId{3}});
  const Ticket ticket = bench.leave(2);
  bench.choose_all();
  REQUIRE(bench.is_answered(ticket));
  CHECK(bench.leader.successors(bench.now) == Nodes{NodeId{3}, NodeId{2}});
}

TEST_CASE("a leader has no successor if no other member is alive and active") {
  LeaderBench bench(even_map(2, 8));
  CHECK(bench.leader.successors(bench.now) == std::vector{NodeId{2}});
  bench.let_die(2);
  CHECK(bench.leader.successors(bench.now).empty());
  bench.join(3);
  bench.choose_all();
  CHECK(bench.leader.successors(bench.now).empty());
}

TEST_CASE("stop() answers all waiting calls with not_applied and try_later") {
  LeaderBench bench(even_map(3, 8));
  bench.join(5);
  bench.join(6);
  bench.leave(3);
  bench.settle(2);
  LeaderActions effects;
  bench.leader.stop(effects);
  REQUIRE(effects.replies.size() == 4);
  for (const auto& reply : effects.replies) {
    CHECK(reply.answer.error == Errc::not_applied);
    CHECK(reply.answer.try_later);
  }
  effects = {};
  bench.leader.stop(effects);
  CHECK(effects.replies.empty());
}

}  // namespace dht::testing
