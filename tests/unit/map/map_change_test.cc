#include "map/map_change.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <random>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "aborts.h"
#include "maps.h"
#include "model/hybrid_clock.h"

namespace dht::cluster {

using testing::aborts;
using testing::even_map;
using testing::node_record;

namespace {

using Operation = std::function<void(MapChange&)>;

ClusterMap changed(const ClusterMap& base, const Operation& operation) {
  MapChange change(base);
  operation(change);
  CHECK_FALSE(change.empty());
  return std::move(change).finish();
}

/// Nodes 1 active, leader and holder of all; 2 active; 3 joining; 4 leaving; 5 down; 2 is learner of partition 1.
ClusterMap sample() {
  ClusterMap map = even_map(1, 4);
  map.nodes.push_back(node_record(2));
  map.nodes.push_back(node_record(3, NodeState::joining));
  map.nodes.push_back(node_record(4, NodeState::leaving));
  map.nodes.push_back(node_record(5, NodeState::down));
  map.partitions.edit(1).learners = {{{2}, 1}};
  map.revision = 10;
  REQUIRE_FALSE(violation(map));
  return map;
}

/// Checks that `operation` changes the sample exactly as `expected` does, besides the new revision.
void check_effect(const Operation& operation, const std::function<void(ClusterMap&)>& expected) {
  ClusterMap map = sample();
  expected(map);
  map.revision = 11;
  CHECK(changed(sample(), operation) == map);
}

}  // namespace

TEST_CASE("a change without operations is empty, and only increments the revision") {
  const ClusterMap base = sample();
  MapChange change(base);
  CHECK(change.empty());
  ClusterMap expected = base;
  expected.revision = 11;
  CHECK(std::move(change).finish() == expected);
}

TEST_CASE("the base map is not changed") {
  const ClusterMap base = sample();
  const ClusterMap next = changed(base, [](MapChange& change) { change.activate({3}); });
  CHECK(base == sample());
  CHECK(next != base);
}

TEST_CASE("a newcomer is inserted in the order of ids, and is joining whatever its record says") {
  ClusterMap base = even_map(1, 4);
  base.nodes.push_back(node_record(7));
  for (const std::uint64_t id : {4u, 9u}) {
    const ClusterMap next = changed(base, [id](MapChange& change) { change.add_joining(node_record(id)); });
    REQUIRE(next.find({id}) != nullptr);
    CHECK(*next.find({id}) == node_record(id, NodeState::joining));
    CHECK(next.nodes.size() == 3);
  }
}

TEST_CASE("a member that holds nothing can be removed") {
  check_effect([](MapChange& change) { change.remove_node({4}); }, [](ClusterMap& map) { map.nodes.erase(3); });
}

TEST_CASE("a change of state changes nothing but the state") {
  const auto to = [](std::size_t index, NodeState state) {
    return [index, state](ClusterMap& map) { map.nodes.edit(index).state = state; };
  };
  check_effect([](MapChange& change) { change.activate({3}); }, to(2, NodeState::active));
  check_effect([](MapChange& change) { change.begin_leave({2}); }, to(1, NodeState::leaving));
  check_effect([](MapChange& change) { change.cancel_leave({4}); }, to(3, NodeState::active));
  check_effect([](MapChange& change) { change.mark_down({2}); }, to(1, NodeState::down));
  check_effect([](MapChange& change) { change.mark_down({4}); }, to(3, NodeState::down));
  check_effect([](MapChange& change) { change.mark_active({5}); }, to(4, NodeState::active));
}

TEST_CASE("a new leader has a new leader term") {
  ClusterMap base = sample();
  base.voters = {{1}, {2}};
  ClusterMap expected = base;
  expected.revision = 11;
  expected.leader = {2};
  expected.leader_term = 2;
  CHECK(changed(base, [](MapChange& change) { change.set_leader({2}); }) == expected);
}

TEST_CASE("a new leader that is no voter replaces the present leader among the next voters") {
  ClusterMap base = sample();
  base.nodes.edit(2).state = base.nodes.edit(3).state = NodeState::active;
  base.voters = {{3}, {1}, {4}};
  const ClusterMap next = changed(base, [](MapChange& change) { change.set_leader({2}); });
  CHECK(next.leader == NodeId{2});
  CHECK(next.voters == base.voters);
  CHECK(next.next_voters == std::vector<NodeId>{{3}, {2}, {4}});
}

TEST_CASE("voters change in two steps: the first map names both lists, the next the new one alone") {
  check_effect(
      [](MapChange& change) {
        change.begin_voter_change({{1}, {2}, {4}});
      },
      [](ClusterMap& map) {
        map.next_voters = {{1}, {2}, {4}};
      });
  ClusterMap base = sample();
  base.next_voters = {{1}, {2}, {4}};
  ClusterMap expected = base;
  expected.revision = 11;
  expected.voters = {{1}, {2}, {4}};
  expected.next_voters.clear();
  CHECK(changed(base, [](MapChange& change) { change.finish_voter_change(); }) == expected);
}

TEST_CASE("a voter may become leader while the voters change, if it stays a voter") {
  ClusterMap base = sample();
  base.voters = {{1}, {2}};
  base.next_voters = {{2}, {4}};
  const ClusterMap next = changed(base, [](MapChange& change) { change.set_leader({2}); });
  CHECK(next.leader == NodeId{2});
  CHECK(next.voters == base.voters);
  CHECK(next.next_voters == base.next_voters);
}

TEST_CASE("a partition whose loss is accepted begins empty, in a new epoch and at another node") {
  ClusterMap base = sample();
  base.partitions.edit(2) = {.epoch = 7, .primary_term = 4, .empty_from = 3, .primary = {5}};
  const ClusterMap next = changed(base, [](MapChange& change) { change.begin_empty(2, {1}, 90); });
  ClusterMap expected = base;
  expected.revision = 11;
  expected.partitions.edit(2) = {.epoch = 8, .primary_term = 8, .empty_from = 8, .floor = 90, .primary = {1}};
  CHECK(next == expected);
}

TEST_CASE("reopening a partition from an old copy gives it a new primary and epoch, and keeps `empty_from`") {
  ClusterMap base = sample();
  base.partitions.edit(2) = {.epoch = 7, .primary_term = 4, .empty_from = 3, .floor = 20, .primary = {5}};
  const ClusterMap next = changed(base, [](MapChange& change) { change.reopen_from_copy(2, {1}, 90); });
  ClusterMap expected = base;
  expected.revision = 11;
  expected.partitions.edit(2) = {.epoch = 8, .primary_term = 8, .empty_from = 3, .floor = 90, .primary = {1}};
  CHECK(next == expected);
  CHECK(aborts([&] { MapChange(base).reopen_from_copy(2, {1}, 19); }));  // the floor must not sink
}

TEST_CASE("a learner has the revision that added it, and comes and goes without a new epoch") {
  check_effect([](MapChange& change) { change.add_learner(3, {2}); },
               [](ClusterMap& map) {
                 map.partitions.edit(3).learners = {{{2}, 11}};
               });
  check_effect([](MapChange& change) { change.remove_learner(1, {2}); },
               [](ClusterMap& map) { map.partitions.edit(1).learners.clear(); });
}

TEST_CASE("a hand-over begins a new epoch with the new primary, the given backups and no learners") {
  ClusterMap base = sample();
  base.nodes.edit(2).state = NodeState::active;
  base.partitions.edit(1) = {.epoch = 5, .primary = {1}, .backups = {{4}}, .learners = {{{2}, 1}, {{3}, 1}}};
  ClusterMap next = changed(base, [](MapChange& change) { change.hand_over(1, {3}, {{4}, {1}}); });
  CHECK(next.partitions[1] ==
        PartitionRecord{.epoch = 6, .primary_term = 6, .primary = {3}, .backups = {{1}, {4}}, .learners = {}});
  base.partitions.edit(1).backups = {{2}, {4}};
  base.partitions.edit(1).learners.clear();
  next = changed(base, [](MapChange& change) { change.hand_over(1, {2}, {{4}}); });
  CHECK(next.partitions[1] == PartitionRecord{.epoch = 6, .primary_term = 6, .primary = {2}, .backups = {{4}}});
}

TEST_CASE("a primary that is opened again begins a new term, with its backups and without learners") {
  ClusterMap base = sample();
  base.partitions.edit(1).backups = {{4}};
  ClusterMap expected = base;
  expected.revision = 11;
  expected.partitions.edit(1).epoch = expected.partitions.edit(1).primary_term = 2;
  expected.partitions.edit(1).learners.clear();
  CHECK(changed(base, [](MapChange& change) { change.reopen_primary(1); }) == expected);
}

TEST_CASE("a promoted learner becomes a backup of the same primary, in a new epoch") {
  ClusterMap base = sample();
  base.partitions.edit(1) = {.epoch = 5, .primary = {1}, .backups = {{4}}, .learners = {{{2}, 1}}};
  const ClusterMap next = changed(base, [](MapChange& change) { change.promote(1, {2}); });
  CHECK(next.partitions[1] == PartitionRecord{.epoch = 6, .primary_term = 1, .primary = {1}, .backups = {{2}, {4}}});
}

TEST_CASE("removing a backup begins a new epoch with the same primary") {
  ClusterMap base = sample();
  base.partitions.edit(1) = {.epoch = 5, .primary = {1}, .backups = {{2}, {4}}};
  const ClusterMap next = changed(base, [](MapChange& change) { change.remove_backup(1, {2}); });
  CHECK(next.partitions[1] == PartitionRecord{.epoch = 6, .primary_term = 1, .primary = {1}, .backups = {{4}}});
}

TEST_CASE("a backup takes the place of a primary that is down") {
  ClusterMap base = sample();
  base.partitions.edit(1) = {.epoch = 5, .primary = {5}, .backups = {{2}, {4}}};
  const ClusterMap next = changed(base, [](MapChange& change) { change.fail_over(1, {4}, {{2}}); });
  CHECK(next.partitions[1] == PartitionRecord{.epoch = 6, .primary_term = 6, .primary = {4}, .backups = {{2}}});
}

TEST_CASE("all operations of one change make one revision") {
  const ClusterMap next = changed(sample(), [](MapChange& change) {
    change.hand_over(1, {2}, {});
    change.activate({3});
    change.add_learner(0, {3});
    change.add_learner(2, {2});
    change.set_leader({2});
    change.begin_leave({1});
  });
  CHECK(next.revision == 11);
  CHECK(next.partitions[0].learners == std::vector<LearnerRecord>{{{3}, 11}});
  CHECK(next.partitions[1].primary == NodeId{2});
  CHECK(next.find({1})->state == NodeState::leaving);
}

TEST_CASE("an operation whose precondition does not hold ends the process") {
  const std::vector<Operation> refused{
      [](MapChange& change) { change.add_joining(node_record(2)); },  // the id is a member's
      [](MapChange& change) {
        change.add_joining({{9}, "n2", {"h", 1}, {}});
      },  // the name is a member's
      [](MapChange& change) {
        change.add_joining({{}, "n9", {"h", 1}, {}});
      },                                                         // no id
      [](MapChange& change) { change.remove_node({9}); },        // no member
      [](MapChange& change) { change.remove_node({1}); },        // the leader
      [](MapChange& change) { change.remove_node({2}); },        // a learner
      [](MapChange& change) { change.activate({2}); },           // active already
      [](MapChange& change) { change.begin_leave({4}); },        // leaving already
      [](MapChange& change) { change.cancel_leave({2}); },       // not leaving
      [](MapChange& change) { change.mark_down({3}); },          // joining
      [](MapChange& change) { change.mark_active({4}); },        // not down
      [](MapChange& change) { change.set_leader({1}); },         // leader already
      [](MapChange& change) { change.set_leader({4}); },         // leaving
      [](MapChange& change) { change.begin_voter_change({}); },  // no voters
      [](MapChange& change) {
        change.begin_voter_change({{1}, {3}});
        std::move(change).finish();
      },  // a voter that is still joining
      [](MapChange& change) {
        change.begin_voter_change({{1}, {2}});
        change.begin_voter_change({{1}});
      },  // two changes at once
      [](MapChange& change) {
        change.begin_voter_change({{1}, {4}});
        change.set_leader({2});
      },  // no voter, while a change is under way
      [](MapChange& change) {
        change.begin_voter_change({{1}, {2}});
        change.finish_voter_change();
        change.begin_voter_change({{1}, {4}});
        change.set_leader({2});
      },  // a voter that will lose its vote
      [](MapChange& change) {
        change.begin_voter_change({{2}});
        change.finish_voter_change();
        std::move(change).finish();
      },                                                        // the leader is no voter
      [](MapChange& change) { change.finish_voter_change(); },  // none is under way
      [](MapChange& change) {
        change.begin_voter_change({{1}, {4}});
        change.remove_node({4});
      },                                                         // a next voter
      [](MapChange& change) { change.begin_empty(4, {2}, 0); },  // no such partition
      [](MapChange& change) { change.begin_empty(0, {2}, 0); },  // its primary is not down
      [](MapChange& change) {
        change.mark_down({1});
        change.begin_empty(1, {4}, 0);
      },  // there is a learner
      [](MapChange& change) {
        change.mark_down({1});
        change.begin_empty(0, {4}, 0);
      },  // to a node that is leaving
      [](MapChange& change) {
        change.mark_down({1});
        change.begin_empty(0, {5}, 0);
      },                                                         // to a node that is down
      [](MapChange& change) { change.add_learner(4, {2}); },     // no such partition
      [](MapChange& change) { change.add_learner(0, {4}); },     // leaving
      [](MapChange& change) { change.add_learner(0, {1}); },     // the primary
      [](MapChange& change) { change.add_learner(1, {2}); },     // learner already
      [](MapChange& change) { change.remove_learner(0, {2}); },  // no learner
      [](MapChange& change) { change.hand_over(0, {2}, {}); },   // no learner
      [](MapChange& change) { change.hand_over(4, {2}, {}); },   // no such partition
      [](MapChange& change) { change.reopen_primary(4); },       // no such partition
  };
  for (std::size_t i = 0; i < refused.size(); ++i) {
    CAPTURE(i);
    CHECK(aborts([&] {
      MapChange change(sample());
      refused[i](change);
    }));
  }
  CHECK_FALSE(aborts([] { MapChange(sample()).activate({3}); }));
}

namespace {

constexpr std::uint64_t kWallMs = 1'767'225'600'000;
/// More changes than a cluster makes while some of its members are away.
constexpr std::uint64_t kManyChanges = 100'000;

/// The sample with three voters, backups, and a change of voters under way.
ClusterMap without_majority() {
  ClusterMap map = sample();
  map.voters = {{1}, {2}, {4}};
  map.next_voters = {{1}, {2}};
  map.partitions.edit(0) = {.epoch = 9, .primary_term = 7, .empty_from = 2, .primary = {1}, .backups = {{2}, {4}}};
  map.partitions.edit(3).floor =
      floor_above(map.partitions[3], kWallMs + 3'600'000);  // set by a clock that is an hour ahead
  REQUIRE_FALSE(violation(map));
  return map;
}

}  // namespace

TEST_CASE("a forced recovery keeps settings and former ids, and makes the survivor leader and only voter") {
  const ClusterMap base = without_majority();
  const ClusterMap next = recover_cluster(base, {88}, {2}, kWallMs);
  CHECK(violation(next) == std::nullopt);
  CHECK(next.cluster == ClusterId{88});
  CHECK(next.former == std::vector<ClusterId>{{77}});
  CHECK(next.table() == ClusterId{77});
  CHECK(next.is_or_was({77}));
  CHECK(next.is_or_was({88}));
  CHECK_FALSE(next.is_or_was({99}));
  CHECK(next.settings == base.settings);
  CHECK(next.leader == NodeId{2});
  CHECK(next.leader_term > base.leader_term);
  CHECK(next.voters == std::vector<NodeId>{{2}});
  CHECK(next.next_voters.empty());
  SUBCASE("a second time") {
    const ClusterMap again = recover_cluster(next, {99}, {1}, kWallMs);
    CHECK(again.former == std::vector<ClusterId>{{77}, {88}});
    CHECK(again.table() == ClusterId{77});
    CHECK(again.voters == std::vector<NodeId>{{1}});
  }
}

TEST_CASE("a forced recovery skips the terms that missing members may have used") {
  const ClusterMap base = without_majority();
  const ClusterMap next = recover_cluster(base, {88}, {2}, kWallMs);
  for (PartitionId p = 0; p < base.partitions.size(); ++p)
    CHECK(next.partitions[p].primary_term >= base.partitions[p].epoch + 1'000'000);
}

TEST_CASE("after a forced recovery all members but the survivor are down, and joining nodes are removed") {
  const ClusterMap next = recover_cluster(without_majority(), {88}, {2}, kWallMs);
  CHECK(next.nodes == std::vector<NodeRecord>{node_record(1, NodeState::down), node_record(2),
                                              node_record(4, NodeState::down), node_record(5, NodeState::down)});
  CHECK(recover_cluster(without_majority(), {88}, {5}, kWallMs).find({5})->state == NodeState::active);
  for (const NodeId survivor : {NodeId{3}, NodeId{9}})  // joining; not in the map
    CHECK(aborts([&] { recover_cluster(without_majority(), {88}, survivor, kWallMs); }));
}

TEST_CASE("a forced recovery keeps all primaries and backups, and raises revision, epochs and floors") {
  const ClusterMap base = without_majority();
  const ClusterMap next = recover_cluster(base, {88}, {2}, kWallMs);
  CHECK(next.revision > base.revision + kManyChanges);
  for (PartitionId p = 0; p < 4; ++p) {
    CAPTURE(p);
    const PartitionRecord& was = base.partitions[p];
    const PartitionRecord& is = next.partitions[p];
    CHECK(is.primary == was.primary);
    CHECK(is.backups == was.backups);
    CHECK(is.learners.empty());
    CHECK(is.epoch > was.epoch + kManyChanges);
    CHECK(is.primary_term == is.epoch);
    CHECK(is.empty_from == was.empty_from);
    CHECK(is_as_begun(is) == is_as_begun(was));
    CHECK(is.floor > was.floor);
    CHECK(is.floor > base::HybridClock::version_at(kWallMs));
  }
}

TEST_CASE("a recovered record is later only than the records before its base, also after another recovery") {
  const ClusterMap base = without_majority();
  const ClusterMap once = recover_cluster(base, {88}, {2}, kWallMs);
  for (const ClusterMap& recovered : {once, recover_cluster(once, {99}, {2}, kWallMs)}) {
    for (const Epoch epoch : {base.partitions[0].epoch - 1, base.partitions[0].epoch, base.partitions[0].epoch + 1}) {
      PartitionRecord known = base.partitions[0];
      known.epoch = epoch;
      CHECK(is_recovered_after(recovered.partitions[0], known) == (epoch < base.partitions[0].epoch));
    }
  }
}

TEST_CASE("is_as_begun() is true until the first new primary term, not counting that of a forced recovery") {
  MapChange change(recover_cluster(found_cluster({77}, {}, {1}, "a", {"a", 1}, true), {88}, {1}, kWallMs));
  CHECK(is_as_begun(change.map().partitions[0]));
  change.reopen_primary(0);
  CHECK_FALSE(is_as_begun(change.map().partitions[0]));
}

TEST_CASE("floor_above() stays below the limit of versions") {
  const PartitionRecord highest{.floor = base::HybridClock::kLimit - 1};
  CHECK(floor_above(highest, kWallMs) == base::HybridClock::kLimit - 1);
}

TEST_CASE("a change whose result is unsound ends the process") {
  MapChange change(sample());
  change.hand_over(1, NodeId{2}, {NodeId{99}});  // the backup is no member
  CHECK(aborts([&] { (void)std::move(change).finish(); }));
}

TEST_CASE("any sequence of allowed operations gives sound maps whose epochs only grow") {
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    std::mt19937_64 random(seed);
    ClusterMap map = even_map(1, 8);
    std::uint64_t next_id = 2;
    for (int step = 0; step < 60; ++step) {
      MapChange change(map);
      const PartitionId p = static_cast<PartitionId>(random() % 8);
      const PartitionRecord& partition = map.partitions[p];
      const NodeRecord& node = map.nodes[random() % map.nodes.size()];
      const bool is_learner = std::any_of(partition.learners.begin(), partition.learners.end(),
                                          [&](const LearnerRecord& learner) { return learner.node == node.id; });
      if (map.nodes.size() < 6) change.add_joining(node_record(next_id++));
      if (node.state == NodeState::joining) {
        change.activate(node.id);
      } else if (node.state == NodeState::down) {
        change.mark_active(node.id);
      } else if (node.state == NodeState::leaving) {
        change.cancel_leave(node.id);
      } else if (is_learner) {
        random() % 4 == 0 ? change.remove_learner(p, node.id) : change.hand_over(p, node.id, {});
      } else if (partition.primary != node.id) {
        change.add_learner(p, node.id);
      } else if (random() % 2 == 0) {
        change.reopen_primary(p);
      } else {
        random() % 2 == 0 ? change.begin_leave(node.id) : change.mark_down(node.id);
      }
      const ClusterMap next = std::move(change).finish();
      CHECK(violation(next) == std::nullopt);
      CHECK(next.revision == map.revision + 1);
      CHECK(next.partitions[p].epoch ==
            partition.epoch + (next.partitions[p].primary != partition.primary ||
                               (partition.primary == node.id && next.find(node.id)->state == node.state &&
                                node.state == NodeState::active)));
      map = next;
    }
  }
}

}  // namespace dht::cluster
