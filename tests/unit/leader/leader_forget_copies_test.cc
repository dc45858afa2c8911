// Leader: forgetting members that had the last copy of a partition, while other members may have old copies.
#include <cstdint>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include "leader_bench.h"

namespace dht::testing {

namespace {

/// Four durable members that share eight partitions, with one copy of each. Node 4 has partitions 3 and 7.
struct CopiesBench : LeaderBench {
  static constexpr PartitionId kFirst = 3;
  static constexpr PartitionId kSecond = 7;

  explicit CopiesBench(const ClusterMap& map = durable(even_map(4, 8))) : LeaderBench(map) {
    know_newest_map = true;
    pass(milliseconds(100));
    choose_all();
    REQUIRE(partition(kFirst).primary == NodeId{4});
    REQUIRE(partition(kSecond).primary == NodeId{4});
  }
  /// All living members report, and acknowledge the maps that follow from the reports.
  void hear_all() {
    pass(milliseconds(100));
    choose_all();
    acknowledge_all();
  }
};

/// The nodes that are removed from `map` when the nodes `dead` are down and node 1 asks to forget `names`.
std::vector<std::uint64_t> forgotten(const ClusterMap& map, const std::vector<std::uint64_t>& dead,
                                     std::string_view names) {
  LeaderBench bench(map);
  for (const std::uint64_t node : dead)
    bench.silent.push_back(node);
  bench.pass(LeaderBench::kLease + milliseconds(100));
  bench.choose_all();
  const Ticket ticket = bench.forget(1, names);
  bench.choose_all();
  bench.acknowledge_all();
  std::vector<std::uint64_t> out;
  for (const NodeRecord& node : map.nodes) {
    if (!bench.lists(node.id.value)) out.push_back(node.id.value);
  }
  CHECK(bench.is_ok(ticket) == !out.empty());
  return out;
}

using Ids = std::vector<std::uint64_t>;

}  // namespace

TEST_CASE("a forget names one or several members, and removes all of them or none") {
  const ClusterMap map = even_map(5, 8);
  CHECK(forgotten(map, {4, 5}, "n4,n5") == Ids{4, 5});
  CHECK(forgotten(map, {4, 5}, "n4") == Ids{4});
  CHECK(forgotten(map, {4, 5}, "n4,n5,n4") == Ids{4, 5});
  CHECK(forgotten(map, {4, 5}, "n4,n3").empty());  // n3 lives
  CHECK(forgotten(map, {4, 5}, "n4,n9").empty());  // no member has that name
  CHECK(forgotten(map, {4, 5}, "n4,").empty());
}

TEST_CASE("forgetting a name removes every dead member of that name") {
  ClusterMap map = even_map(5, 8);
  map.nodes.edit(3).state = map.nodes.edit(4).state = NodeState::down;
  map.nodes.edit(4).name = "n4";
  CHECK(forgotten(map, {4, 5}, "n4") == Ids{4, 5});
}

TEST_CASE("a forget is refused while another durable member is down, and the answer names that member") {
  CopiesBench bench;
  bench.let_die(3);
  bench.let_die(4);
  const ClusterMap before = bench.map();
  const Ticket alone = bench.forget(1, "n4");
  bench.hear_all();
  REQUIRE(bench.error(alone) == Errc::conflict);
  CHECK_FALSE(bench.answer(alone).try_later);
  CHECK(says(bench.answer(alone), "may have it: n3."));
  CHECK(says(bench.answer(alone), "2 partitions"));
  CHECK(says(bench.answer(alone), "nothing was changed"));
  CHECK(says(bench.answer(alone), "n4,n3"));
  CHECK(bench.map() == before);
  SUBCASE("both are forgotten") {
    const Ticket both = bench.forget(1, "n4,n3");
    bench.hear_all();
    CHECK(bench.is_ok(both));
    CHECK(bench.answer(both).begun_empty == 4);
  }
  SUBCASE("the other member comes back") {
    bench.restart(3);
    bench.hear_all();
    const Ticket again = bench.forget(1, "n4");
    bench.hear_all();
    CHECK(bench.is_ok(again));
    CHECK(bench.state(3) == NodeState::active);
  }
}

TEST_CASE("a member that is down does not block a forget if it cannot have the last copy") {
  SUBCASE("its storage is not durable") {
    ClusterMap map = durable(even_map(4, 8));
    map.nodes.edit(2).is_durable = false;
    CopiesBench bench(map);
    bench.let_die(3);
    bench.let_die(4);
    const Ticket ticket = bench.forget(1, "n4");
    bench.hear_all();
    CHECK(bench.is_ok(ticket));
  }
  SUBCASE("living backups have every partition of the forgotten member") {
    LeaderBench bench(durable(copied_map(4, 3)));
    bench.let_die(3);
    bench.let_die(4);
    const Ticket ticket = bench.forget(1, "n4");
    for (const std::uint64_t backup : {1u, 2u}) {
      REQUIRE(bench.partition(3).has_backup(NodeId{backup}));
      bench.reports[backup].partitions = {
          {.partition = 3, .epoch = bench.partition(3).epoch, .sealed_at = ReplicaPosition{1, 5}}};
      bench.heartbeat(backup);
    }
    bench.choose_all();
    bench.acknowledge_all();
    REQUIRE(bench.is_ok(ticket));
    CHECK(bench.answer(ticket).reopened + bench.answer(ticket).begun_empty == 0);
    CHECK(bench.state(3) == NodeState::down);
  }
}

TEST_CASE("a partition without a living copy is reopened from the furthest old copy, or begins empty") {
  CopiesBench bench;
  bench.let_die(4);
  std::uint64_t furthest = 0;
  SUBCASE("the highest term wins") {
    bench.reports[1].old_copies = {{CopiesBench::kFirst, {2, 90}}};
    bench.reports[2].old_copies = {{CopiesBench::kFirst, {3, 5}}};
    bench.reports[3].old_copies = {{CopiesBench::kFirst, {1, 99}}};
    furthest = 2;
  }
  SUBCASE("in one term the highest number wins") {
    bench.reports[1].old_copies = {{CopiesBench::kFirst, {3, 5}}};
    bench.reports[2].old_copies = {{CopiesBench::kFirst, {3, 6}}};
    bench.reports[3].old_copies = {{CopiesBench::kFirst, {3, 7}}};
    furthest = 3;
  }
  const ClusterMap before = bench.map();
  const Ticket ticket = bench.forget(1, "n4");
  bench.hear_all();
  REQUIRE(bench.is_ok(ticket));
  CHECK_FALSE(bench.lists(4));
  CHECK(bench.answer(ticket).reopened == 1);
  CHECK(bench.answer(ticket).begun_empty == 1);
  const PartitionRecord& first = bench.partition(CopiesBench::kFirst);
  CHECK(first.primary == NodeId{furthest});
  CHECK(first.empty_from == before.partitions[CopiesBench::kFirst].empty_from);
  const PartitionRecord& second = bench.partition(CopiesBench::kSecond);
  CHECK(second.empty_from > before.partitions[CopiesBench::kSecond].empty_from);
  for (const PartitionRecord& record : {first, second}) {
    CHECK(record.backups.empty());
    CHECK(record.floor > 0);  // new versions are above all lost ones
  }
}

TEST_CASE("a forget waits until every durable member has reported by a map as new as the forget") {
  CopiesBench bench;
  bench.let_die(4);
  bench.reports[2].old_copies = {{CopiesBench::kFirst, {3, 5}}};
  bench.hear_all();
  bench.know_newest_map = false;  // from now on reports are older than the forget
  bench.pass(milliseconds(50));
  const Ticket ticket = bench.forget(1, "n4");
  bench.pass(milliseconds(500));
  bench.choose_all();
  CHECK_FALSE(bench.is_answered(ticket));
  CHECK(bench.lists(4));
  bench.know_newest_map = true;
  bench.heartbeat(1);
  bench.heartbeat(3);
  bench.choose_all();
  CHECK(bench.lists(4));
  bench.reports[2].old_copies.clear();  // node 2 has dropped the copy meanwhile
  bench.heartbeat(2);
  bench.choose_all();
  CHECK_FALSE(bench.lists(4));
  bench.acknowledge_all();
  REQUIRE(bench.is_ok(ticket));
  CHECK(bench.answer(ticket).reopened == 0);
  CHECK(bench.answer(ticket).begun_empty == 2);
}

}  // namespace dht::testing
