// Leader: when it calls members down, and which leases it grants.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <vector>

#include <doctest/doctest.h>

#include "leader_bench.h"
#include "map/map_change.h"

namespace dht::testing {

namespace {

/// True if the change under way calls the node down.
bool is_down_in_proposal(const LeaderBench& bench, std::uint64_t node) {
  if (bench.proposed == nullptr) return false;
  const NodeRecord* record = bench.proposed->find(NodeId{node});
  return record != nullptr && record->state == NodeState::down;
}

/// Three members that have been alive for a while.
struct Bench : LeaderBench {
  Bench() : LeaderBench(even_map(3, 8)) { pass(milliseconds(2000)); }
};

constexpr Duration kLease = LeaderBench::kLease;

}  // namespace

TEST_CASE("a silent member is called down when its last proof of life and its last grant have both ended") {
  Bench bench;
  const Instant proof = bench.now;
  bench.silent = {3};
  Instant end = proof + kLease;
  SUBCASE("its last message was an echo") {}
  SUBCASE("its last message was an ask, whose answer it did not hear and which may have been granted") {
    bench.deaf = {3};
    bench.pass(milliseconds(500));
    bench.heartbeat(3);  // echoes the last grant that node 3 has heard
    bench.pass(milliseconds(250));
    CHECK(bench.granted(3) == lease::with_margin(kLease));
    end = bench.now + lease::with_margin(kLease);
  }
  while (bench.now + milliseconds(10) <= end) {
    bench.now = bench.now + milliseconds(10);
    bench.renew();
    bench.heartbeat(2);
    bench.tick();
    REQUIRE_FALSE(is_down_in_proposal(bench, 3));
  }
  bench.now = end + milliseconds(1);
  bench.renew();
  bench.tick();
  CHECK(is_down_in_proposal(bench, 3));
  CHECK(bench.proposed->find(NodeId{2})->state == NodeState::active);
  bench.choose_all();
  CHECK(bench.state(3) == NodeState::down);
}

TEST_CASE("a member that asks and hears no answers is called down as well") {
  Bench bench;
  bench.deaf = {3};
  bench.pass(2 * kLease + milliseconds(100));
  CHECK(is_down_in_proposal(bench, 3));
}

TEST_CASE("without its own lease the leader calls no member down and grants no leases") {
  Bench bench;
  bench.is_confirmed = false;
  bench.silent = {3};
  bench.pass(3 * kLease);
  CHECK(bench.proposed == nullptr);
  CHECK(bench.granted(1) == Duration{0});
  CHECK(bench.granted(2) == Duration{0});
}

TEST_CASE("without its own lease the leader answers no leave and no forget") {
  LeaderBench bench(even_map(5, 8));
  bench.let_die(5);
  const Ticket forget = bench.forget(1, "n5");
  const Ticket leave = bench.leave(4);
  bench.run_moves();
  REQUIRE_FALSE(bench.lists(4));
  REQUIRE_FALSE(bench.lists(5));
  bench.is_confirmed = false;
  bench.silent = {2, 3, 5};
  bench.pass(3 * kLease);
  bench.acknowledge(1);
  CHECK_FALSE(bench.is_answered(leave));
  CHECK_FALSE(bench.is_answered(forget));
  bench.is_confirmed = true;
  bench.silent = {5};
  bench.pass(milliseconds(100));
  bench.acknowledge_all();
  CHECK(bench.is_ok(leave));
  CHECK(bench.is_ok(forget));
}

TEST_CASE("no grant outlasts the leader's lease") {
  Bench bench;
  bench.is_confirmed = false;
  Duration left = lease::with_margin(kLease);
  for (; left > Duration{0}; left -= milliseconds(100)) {
    CHECK(bench.granted(2) == left);
    bench.pass(milliseconds(100));
  }
  CHECK(bench.granted(2) == Duration{0});
}

TEST_CASE("after a gap in its own lease the leader gives all members a full lease before it calls any down") {
  Bench bench;
  bench.silent = {2, 3};
  bench.is_confirmed = false;
  bench.pass(2 * kLease);
  bench.is_confirmed = true;
  bench.pass(kLease);
  CHECK(bench.proposed == nullptr);
  bench.pass(milliseconds(100));
  CHECK(is_down_in_proposal(bench, 2));
  CHECK(is_down_in_proposal(bench, 3));
}

TEST_CASE("a leader whose own lease has no gap gives silent members no additional time") {
  Bench bench;
  bench.silent = {3};
  bench.pass(milliseconds(600));
  bench.is_confirmed = false;
  bench.pass(milliseconds(350));  // nearly the leader's whole lease
  bench.is_confirmed = true;
  bench.pass(milliseconds(100));
  CHECK(is_down_in_proposal(bench, 3));
}

TEST_CASE("a leader that was paused for a while does not count members as dead because of that") {
  Bench bench;
  bench.now = bench.now + std::chrono::hours(1);
  bench.tick();
  CHECK(bench.proposed == nullptr);
  bench.pass(3 * kLease);
  CHECK(bench.proposed == nullptr);
}

TEST_CASE("a new leader calls no member down before its waiting time is over") {
  for (const Duration wait : {kLease / 2, kLease * 7 / 10, kLease}) {
    CAPTURE(wait.count());
    const Instant start{std::chrono::seconds(50)};
    Leader leader(NodeId{1}, std::make_shared<const ClusterMap>(even_map(3, 8)), LeaderOptions{.lease = kLease}, start,
                  wait);
    LeaderActions effects;
    for (Instant now = start; now <= start + wait; now = now + milliseconds(10)) {
      leader.on_lease(lease::end_at_holder(now, kLease), now, effects);
      leader.on_tick(now, effects);
      REQUIRE(effects.propose == nullptr);
    }
    leader.on_tick(start + wait + milliseconds(11), effects);
    REQUIRE(effects.propose != nullptr);
    CHECK(effects.propose->find(NodeId{2})->state == NodeState::down);
    CHECK(effects.propose->find(NodeId{3})->state == NodeState::down);
  }
}

TEST_CASE("while a change that calls a member down is under way, that member gets no lease, but others do") {
  Bench bench;
  bench.silent = {3};
  bench.pass(kLease + milliseconds(100));
  REQUIRE(is_down_in_proposal(bench, 3));
  // Before the change is chosen, node 3 speaks again and proves that it is alive.
  CHECK(bench.granted(3) == Duration{0});
  CHECK(bench.granted(3) == Duration{0});
  CHECK(bench.granted(2) > Duration{0});
  SUBCASE("the change is chosen") {
    bench.choose();
    CHECK(bench.state(3) == NodeState::down);
    CHECK(bench.granted(3) == Duration{0});
    bench.choose_all();
    CHECK(bench.state(3) == NodeState::active);
  }
  SUBCASE("the change is refused") {
    bench.refuse(bench.leader.map());
    CHECK(bench.state(3) == NodeState::active);
  }
  CHECK(bench.granted(3) > Duration{0});
}

TEST_CASE("a member that is being removed gets no lease either") {
  Bench bench;
  bench.leave(3);
  for (int i = 0; i < 50; ++i) {
    if (bench.proposed != nullptr && bench.proposed->find(NodeId{3}) == nullptr) break;
    if (bench.proposed != nullptr) {
      bench.choose();
      continue;
    }
    for (PartitionId p = 0; p < 8; ++p) {
      if (bench.partition(p).learners.empty()) continue;
      bench.report_of(p).level = bench.partition(p).learners;
      bench.report_of(p).stopped = true;
    }
    for (const std::uint64_t node : {1u, 2u, 3u})
      bench.heartbeat(node);
  }
  REQUIRE(bench.proposed != nullptr);
  REQUIRE(bench.proposed->find(NodeId{3}) == nullptr);
  CHECK(bench.granted(3) == Duration{0});
}

TEST_CASE("a member that was called down comes back, with its partitions, by an echo and not by its asks alone") {
  Bench bench;
  const ClusterMap before = bench.map();
  bench.let_die(3);
  REQUIRE(bench.state(3) == NodeState::down);
  CHECK(bench.map().partitions == before.partitions);
  bench.silent.clear();
  SUBCASE("it asks, but hears no answers") {
    bench.deaf = {3};
    bench.heartbeat(3);  // echoes a grant from before
    bench.choose_all();
    bench.let_die(3);
    bench.silent.clear();
    bench.pass(3 * kLease);
    CHECK(bench.proposed == nullptr);
    CHECK(bench.state(3) == NodeState::down);
    bench.deaf.clear();
  }
  SUBCASE("it hears the answers") {}
  bench.pass(milliseconds(100));
  bench.choose_all();
  CHECK(bench.state(3) == NodeState::active);
  CHECK(bench.map().partitions == before.partitions);
  CHECK(bench.granted(3) > Duration{0});
}

TEST_CASE("members that fall silent together are called down, and all come back with what they held") {
  Bench bench;
  const ClusterMap before = bench.map();
  bench.silent = {2, 3};
  bench.pass(kLease + milliseconds(100));
  bench.choose_all();
  CHECK(bench.state(2) == NodeState::down);
  CHECK(bench.state(3) == NodeState::down);
  bench.silent.clear();
  bench.pass(milliseconds(150));
  bench.choose_all();
  bench.pass(milliseconds(150));
  bench.choose_all();
  CHECK(bench.map().partitions == before.partitions);
  CHECK(bench.map().voters.size() == 3);
  CHECK(std::all_of(bench.map().nodes.begin(), bench.map().nodes.end(),
                    [](const NodeRecord& node) { return node.state == NodeState::active; }));
}

namespace {

void report_address(LeaderBench& bench, std::uint64_t node, const Address& address) {
  wire::Call call;
  call.kind = wire::CallKind::heartbeat;
  call.node = node_record(node);
  call.node.address = address;
  bench.heartbeat(call);
  bench.choose_all();
}

}  // namespace

TEST_CASE("the map gets the new address of a member that is excluded because nobody reaches the old one") {
  LeaderBench bench(even_map(5, 4));  // node 5 has no partition that would keep it up
  for (const std::uint64_t node : {2U, 3U})
    bench.reports[node].symptoms = {{Symptom::Kind::broken_link, NodeId{node}, NodeId{5}, 2000}};
  bench.pass(4 * LeaderBench::kLease);
  bench.choose_all();
  REQUIRE(bench.state(5) == NodeState::down);

  report_address(bench, 5, {"elsewhere", 1});
  CHECK(bench.map().find(NodeId{5})->address.host == "elsewhere");
  CHECK(bench.state(5) == NodeState::down);
}

TEST_CASE("a member returns at a new address although another member has taken its name") {
  cluster::MapChange change(even_map(3, 8));
  change.mark_down(NodeId{3});
  change.rename(NodeId{2}, node_record(3).name, node_record(3).address, {});
  LeaderBench bench(std::move(change).finish());
  bench.pass(2 * LeaderBench::kLease);
  bench.choose_all();
  REQUIRE(bench.state(3) == NodeState::active);

  report_address(bench, 3, {"elsewhere", 1});
  CHECK(bench.map().find(NodeId{3})->address.host == "elsewhere");
}

TEST_CASE("a leaving member that falls silent is called down, too") {
  Bench bench;
  bench.leave(3);
  bench.choose();
  REQUIRE(bench.state(3) == NodeState::leaving);
  bench.let_die(3);
  CHECK(bench.state(3) == NodeState::down);
}

TEST_CASE("the answer to a heartbeat tells which members are alive, and grants a lease") {
  Bench bench;
  bench.let_die(3);
  const wire::Answer answer = bench.answer(bench.heartbeat(2));
  CHECK(answer.heartbeat.conditions.value().changes ==
        std::vector{wire::ConditionChange{NodeId{3}, wire::MemberCondition::silent}});
  REQUIRE(answer.heartbeat.grant.has_value());
  CHECK(answer.heartbeat.grant->length_ms == 900);
  CHECK_FALSE(answer.error);
}

TEST_CASE("a leader without a lease answers heartbeats with an error, so that nodes look for another leader") {
  Bench bench;
  bench.is_confirmed = false;
  bench.pass(kLease);
  const wire::Answer answer = bench.answer(bench.heartbeat(2));
  CHECK(answer.error == Errc::not_applied);
  CHECK(answer.try_later);
  CHECK(answer.heartbeat.grant->length_ms == 0);
}

TEST_CASE("a node that is no member gets no lease") {
  Bench bench;
  CHECK(bench.granted(9) == Duration{0});
  CHECK(bench.granted(9) == Duration{0});
  bench.join(4);
  bench.choose_all();
  CHECK(bench.granted(4) == Duration{0});
}

}  // namespace dht::testing
