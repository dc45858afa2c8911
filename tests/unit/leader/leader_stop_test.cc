// Leader: an orderly stop of a member, by the calls step_aside and goodbye.
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "leader_bench.h"

namespace dht::testing {

namespace {

constexpr NodeId kStops{2};
constexpr PartitionId kPartition = 1;

/// Two durable members with a copy of each partition.
ClusterMap of_two() { return durable(copied_map(2, 2, 2)); }

/// Three durable members. Node 2 has the only copy of partition 1, and node 3 is learner.
ClusterMap with_learner() {
  ClusterMap map = durable(copied_map(3, 2, 2));
  map.partitions.edit(kPartition).backups.clear();
  map.partitions.edit(kPartition).learners = {{NodeId{3}, 1}};
  return map;
}

/// Node 2 is primary of partition 1 and about to stop.
struct StopBench : LeaderBench {
  explicit StopBench(const ClusterMap& map) : LeaderBench(map) {
    know_newest_map = true;
    REQUIRE(partition(kPartition).primary == kStops);
  }
  /// Each primary that was ordered to hand over reports that it has stopped.
  void obey() {
    choose_all();
    for (const auto& [node, p] : std::exchange(ordered, {})) {
      if (partition(p).primary == node) report_stopped(p);
    }
    choose_all();
  }
};

}  // namespace

TEST_CASE("a member that says goodbye is called down at once, and is active again when its next process answers") {
  LeaderBench bench(durable(even_map(3, 8)));
  bench.pass(milliseconds(200));
  const Ticket goodbye = bench.goodbye(3);
  REQUIRE(bench.proposed != nullptr);
  CHECK(bench.proposed->find(NodeId{3})->state == NodeState::down);
  CHECK(bench.proposed->find(NodeId{2})->state == NodeState::active);
  CHECK_FALSE(bench.is_answered(goodbye));
  bench.choose();
  REQUIRE(bench.is_ok(goodbye));
  CHECK(bench.answer(goodbye).map->find(NodeId{3})->state == NodeState::down);
  bench.restart(3);
  bench.heartbeat(3);
  CHECK(bench.proposed == nullptr);  // the process has not heard a grant yet
  bench.heartbeat(3);
  bench.choose_all();
  CHECK(bench.state(3) == NodeState::active);
}

TEST_CASE("step_aside is answered when a backup has taken over, and the member stays a backup") {
  StopBench bench(of_two());
  const Ticket aside = bench.step_aside(kStops.value);
  CHECK_FALSE(bench.is_answered(aside));
  CHECK(bench.ordered == std::vector{std::pair(kStops, kPartition)});
  bench.obey();
  CHECK(bench.partition(kPartition).primary == NodeId{1});
  CHECK(bench.partition(kPartition).backups == std::vector{kStops});
  CHECK(bench.is_ok(aside));
}

TEST_CASE("step_aside waits until a learner has become a backup and has taken over") {
  StopBench bench(with_learner());
  const Ticket aside = bench.step_aside(kStops.value);
  bench.pass(milliseconds(4900));
  bench.choose_all();
  CHECK_FALSE(bench.is_answered(aside));
  bench.report_level(kPartition);
  bench.choose_all();
  CHECK(bench.partition(kPartition).backups == std::vector{NodeId{3}});
  bench.pass(milliseconds(200));  // the limit of five seconds is for learners only
  CHECK_FALSE(bench.is_answered(aside));
  bench.obey();
  CHECK(bench.partition(kPartition).primary == NodeId{3});
  CHECK(bench.is_ok(aside));
}

TEST_CASE("step_aside waits for a learner for at most five seconds, however often the call is repeated") {
  StopBench bench(with_learner());
  Ticket aside = bench.step_aside(kStops.value);
  for (int second = 0; second < 4; ++second) {
    bench.pass(milliseconds(1000));
    aside = bench.step_aside(kStops.value);
  }
  bench.pass(milliseconds(950));
  CHECK_FALSE(bench.is_answered(aside));
  bench.pass(milliseconds(100));
  CHECK(bench.is_ok(aside));
  CHECK(bench.partition(kPartition).primary == kStops);
}

TEST_CASE("a member that has stayed after its step_aside takes over for another member") {
  StopBench bench(durable(copied_map(3, 2, 2)));
  const NodeId backup = bench.partition(kPartition).backups.at(0);
  bench.step_aside(backup.value);
  bench.pass(std::chrono::seconds(31));
  const Ticket aside = bench.step_aside(kStops.value);
  CHECK_FALSE(bench.is_answered(aside));
}

TEST_CASE("step_aside is answered at once where no other member can take over") {
  ClusterMap map = durable(copied_map(3));
  SUBCASE("there is no backup") { map.partitions.edit(kPartition).backups.clear(); }
  SUBCASE("the only backup steps aside, too") {}
  LeaderBench bench(map);  // it proposes new learners, but the proposal is never chosen
  if (!map.partitions[kPartition].backups.empty()) bench.step_aside(3);
  const Ticket aside = bench.step_aside(kStops.value);
  CHECK(bench.is_ok(aside));
  CHECK(bench.partition(kPartition).primary == kStops);
}

}  // namespace dht::testing
