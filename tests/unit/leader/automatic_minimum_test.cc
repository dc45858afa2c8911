// Leader: when an automatic minimum of copies rises and falls.
#include <cstdint>
#include <optional>
#include <utility>

#include <doctest/doctest.h>

#include "leader/requests/admission.h"
#include "leader_bench.h"
#include "map/copy_rules.h"

namespace dht::testing {
namespace {

/// The leader is the primary of the only partition, so that no test needs a failover.
ClusterMap automatic_map(std::uint32_t members, std::uint32_t replicas = 3) {
  ClusterMap map = durable(copied_map(members, replicas, 1));
  map.least_protocol = kAutomaticMinimumProtocol;
  cluster::set_first_minimum(map, std::nullopt);
  return map;
}

/// Lets the leader make all changes that are due.
std::uint32_t settled_minimum(LeaderBench& bench) {
  bench.pass(milliseconds(100));
  bench.run_moves();
  CHECK(bench.map().copies.wanted_minimum == bench.map().copies.minimum);
  return bench.map().copies.minimum;
}

TEST_CASE("only a cluster with the newest protocol version and no chosen minimum begins with an automatic one") {
  const auto begins_automatic = [](std::uint16_t protocol, std::optional<std::uint32_t> requested) {
    ClusterMap map = copied_map(3, 3);
    map.least_protocol = protocol;
    cluster::set_first_minimum(map, requested);
    CHECK_FALSE(violation(map));
    CHECK(decode_cluster_map(encode(map)) == map);
    return map.copies.is_automatic;
  };
  CHECK(begins_automatic(kNewestProtocol, std::nullopt));
  CHECK_FALSE(begins_automatic(kNewestProtocol, 1));
  CHECK_FALSE(begins_automatic(kNewestProtocol, 2));
  CHECK_FALSE(begins_automatic(kTransactionsProtocol, std::nullopt));
}

TEST_CASE("an automatic minimum rises when the third member has all copies") {
  LeaderBench bench{automatic_map(2)};
  CHECK(settled_minimum(bench) == 1);
  wire::Call join = LeaderBench::join_call(3);
  join.protocol = kNewestProtocol;
  bench.join(join);
  bench.choose_all();
  bench.activate(3);
  bench.heartbeat(3);
  bench.choose_all();
  REQUIRE(cluster::has_learners(bench.map()));
  CHECK(bench.map().copies.minimum == 1);
  CHECK(settled_minimum(bench) == 2);
}

TEST_CASE("a minimum of 1 stays if it is fixed, or if the cluster keeps two copies") {
  ClusterMap map = automatic_map(3);
  SUBCASE("fixed") { map.copies.is_automatic = false; }
  SUBCASE("two copies") { map = automatic_map(3, 2); }
  LeaderBench bench{std::move(map)};
  CHECK(settled_minimum(bench) == 1);
}

TEST_CASE("a crash or a stop does not lower an automatic minimum, but a forget does") {
  LeaderBench bench{automatic_map(3)};
  REQUIRE(settled_minimum(bench) == 2);
  SUBCASE("crash") { bench.let_die(3); }
  SUBCASE("stop") {
    bench.step_aside(3);
    bench.run_moves();
    bench.goodbye(3);
  }
  CHECK(settled_minimum(bench) == 2);
  REQUIRE(bench.state(3) == NodeState::down);
  bench.forget(2, "n3");
  CHECK(settled_minimum(bench) == 1);
  CHECK_FALSE(bench.lists(3));
}

TEST_CASE("a departure lowers an automatic minimum only if fewer than three running members remain") {
  for (const bool is_one_down : {false, true}) {
    for (const bool is_forgotten : {false, true}) {
      CAPTURE(is_one_down);
      CAPTURE(is_forgotten);
      LeaderBench bench{automatic_map(4)};
      REQUIRE(settled_minimum(bench) == 2);
      if (is_one_down) bench.let_die(3);
      if (is_forgotten) {
        bench.let_die(4);
        bench.forget(2, "n4");
      } else {
        bench.leave(4);
      }
      bench.choose_all();
      REQUIRE((!bench.lists(4) || bench.state(4) == NodeState::leaving));
      CHECK(bench.map().copies.minimum == (is_one_down ? 1 : 2));
    }
  }
}

TEST_CASE("an automatic minimum falls when a leave begins, and rises again if the member stays") {
  LeaderBench bench{automatic_map(3)};
  REQUIRE(settled_minimum(bench) == 2);
  bench.leave(3);
  REQUIRE(bench.choose());
  REQUIRE(bench.state(3) == NodeState::leaving);
  CHECK(bench.map().copies.minimum == 1);

  ClusterMap cancelled = bench.map();
  cancelled.nodes.edit(cancelled.index_of(NodeId{3})).state = NodeState::active;
  LeaderBench next{std::move(cancelled)};
  next.know_newest_map = true;
  next.pass(LeaderBench::kLease);
  CHECK(settled_minimum(next) == 2);
}

TEST_CASE("a crash during a leave lowers an automatic minimum only if the leave could not finish otherwise") {
  ClusterMap map = automatic_map(4);
  map.partitions.edit(0).backups = {NodeId{2}, NodeId{4}};
  cluster::set_automatic_minimum(map.copies, 2);
  LeaderBench bench{std::move(map)};
  bench.know_newest_map = true;
  bench.leave(4);
  bench.choose_all();
  std::uint32_t expected = 2;
  bench.silent.push_back(3);
  SUBCASE("two members remain") {}
  SUBCASE("one member remains") {
    bench.silent.push_back(2);
    expected = 1;
  }
  REQUIRE(bench.lists(4));
  bench.pass(LeaderBench::kLease + milliseconds(100));
  bench.choose_all();
  REQUIRE(bench.state(3) == NodeState::down);
  CHECK(settled_minimum(bench) == expected);
  CHECK(settled_minimum(bench) == expected);
  CHECK_FALSE(bench.lists(4));
}

TEST_CASE("with an automatic minimum, an unserved partition refuses only the leave of a member with an old copy") {
  for (const bool has_old_copy : {false, true}) {
    CAPTURE(has_old_copy);
    ClusterMap map = automatic_map(5);
    map.partitions.edit(0).primary = NodeId{5};
    map.partitions.edit(0).backups.clear();
    cluster::set_automatic_minimum(map.copies, 2);
    LeaderBench bench{std::move(map)};
    bench.let_die(5);
    const Ticket leave = bench.leave(4);
    bench.choose_all();
    CHECK(bench.state(4) == NodeState::active);  // its report is too old
    if (has_old_copy) bench.reports[4].old_copies = {{.partition = 0}};
    bench.know_newest_map = true;
    for (int round = 0; round < 3; ++round)
      CHECK(settled_minimum(bench) == 2);
    CHECK(bench.lists(4) == has_old_copy);
    CHECK(says(bench.answer(leave), "last copy") == has_old_copy);
  }
}

TEST_CASE("an automatic minimum refuses no leave for lack of members") {
  LeaderBench bench{automatic_map(3)};
  REQUIRE(settled_minimum(bench) == 2);
  bench.let_die(3);
  const Ticket leave = bench.leave(2);
  CHECK(settled_minimum(bench) == 1);
  CHECK_FALSE((bench.is_answered(leave) && bench.error(leave)));
}

TEST_CASE("an automatic minimum is 1 while a member does not sync") {
  LeaderBench bench{automatic_map(3)};
  REQUIRE(settled_minimum(bench) == 2);
  bench.without_syncs = {2};
  CHECK(settled_minimum(bench) == 1);
  bench.without_syncs.clear();
  CHECK(settled_minimum(bench) == 2);
}

TEST_CASE("an automatic minimum admits a node that does not sync, but none that asks for two copies") {
  LeaderBench bench{automatic_map(3)};
  REQUIRE(settled_minimum(bench) == 2);
  wire::Call join = LeaderBench::join_call(4);
  join.protocol = kNewestProtocol;
  join.skips_syncs = true;
  join.requested.min_copies = 1;
  CHECK_FALSE(cluster::judge_call(join, LeaderBench::kWallMs, bench.map(), 0));
  join.requested.min_copies = 2;
  const auto refusal = cluster::judge_call(join, LeaderBench::kWallMs, bench.map(), 0);
  CHECK(says(refusal.value_or(wire::Answer{}), "an automatic minimum"));
}

TEST_CASE("a request fixes an automatic minimum only if it names one") {
  LeaderBench bench{automatic_map(3)};
  REQUIRE(settled_minimum(bench) == 2);
  const auto set = [&bench](std::uint32_t replicas, std::uint32_t minimum) {
    CHECK(bench.want_copies(replicas, minimum).try_later);
    bench.choose_all();
    CHECK_FALSE(bench.want_copies(replicas, minimum).error);
    return settled_minimum(bench);
  };
  CHECK(set(2, 0) == 1);
  CHECK(set(3, 0) == 2);
  CHECK(bench.map().copies.is_automatic);
  SUBCASE("its present value") { CHECK(set(0, 2) == 2); }
  SUBCASE("a lower value") { CHECK(set(0, 1) == 1); }
  CHECK_FALSE(bench.map().copies.is_automatic);
}

}  // namespace
}  // namespace dht::testing
