#include "membership/recovery/roll_call_verdict.h"

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace dht::testing {
namespace {

using cluster::RollCallAnswers;

std::vector<NodeId> roll_ids(std::initializer_list<std::uint64_t> numbers) {
  std::vector<NodeId> list;
  for (const std::uint64_t number : numbers)
    list.push_back(NodeId{number});
  return list;
}

/// Process 1n is the successor of process n: it has the same name and address.
NodeRecord roll_record(std::uint64_t id) {
  const std::string name = "n" + std::to_string(id % 10);
  return {.id = NodeId{id}, .name = name, .address = {name, 1}, .state = NodeState::active};
}

/// Five members, of which the first three vote. Each test adds the answers.
struct RollCallBench {
  RollCallBench() {
    for (std::uint64_t id = 1; id <= 5; ++id)
      map.nodes.push_back(roll_record(id));
  }

  void members(std::initializer_list<std::uint64_t> ids) {
    for (const NodeId id : roll_ids(ids))
      answers.nodes[id] = {.node = id, .map = std::make_shared<const ClusterMap>(map)};
  }
  void seekers(std::initializer_list<std::uint64_t> ids) {
    for (const NodeId id : roll_ids(ids))
      answers.nodes[id] = {.node = id, .seeker = roll_record(id.value)};
  }
  cluster::FoundPeer& peer(std::uint64_t id) { return answers.nodes.at(NodeId{id}); }
  cluster::RollCallVerdict judge(std::uint64_t self, std::uint32_t expect = 5) const {
    return cluster::judge_roll_call(answers, NodeId{self}, expect);
  }
  bool waits_for(std::uint64_t self, const std::string& reason, std::uint32_t expect = 5) const {
    return judge(self, expect).obstacle.find(reason) != std::string::npos;
  }

  ClusterMap map{.cluster = ClusterId{7}, .revision = 10, .voters = roll_ids({1, 2, 3})};
  RollCallAnswers answers;
};

struct LostMajorityBench : RollCallBench {
  LostMajorityBench() {
    members({3, 4, 5});
    seekers({11, 12});
  }
};

TEST_CASE("survivors recover in the order of their ids when a majority of the voters was replaced") {
  const LostMajorityBench bench;
  CHECK(bench.judge(3).obstacle.empty());
  CHECK(bench.judge(3).ended == roll_ids({1, 2}));
  CHECK(bench.judge(3).rank == 0);
  CHECK(bench.judge(5).rank == 2);
}

TEST_CASE("a recovery that loses a partition also removes a member in memory that was down without a role") {
  RollCallBench bench;
  bench.map.nodes.edit(4).state = NodeState::down;
  bench.map.copies = {.minimum = 2, .wanted_minimum = 2};
  PartitionRecord record{.primary = NodeId{1}, .backups = roll_ids({2})};
  std::vector<NodeId> ended = roll_ids({1, 2});
  SUBCASE("it is silent") { ended = roll_ids({1, 2, 5}); }
  SUBCASE("but not if it answers") { bench.members({5}); }
  SUBCASE("or has a disk") { bench.map.nodes.edit(4).is_durable = true; }
  SUBCASE("or has a role") { record.backups = roll_ids({2, 5}); }
  SUBCASE("or may have the last copy of a short partition") { record.backups.clear(); }
  SUBCASE("or if no partition is lost") { record.backups = roll_ids({3}); }
  bench.map.partitions = std::vector<PartitionRecord>{record};
  bench.members({3, 4});
  bench.seekers({11, 12});
  CHECK(bench.judge(3, 0).ended == ended);
}

TEST_CASE("a roll call waits while any process may have been missed") {
  LostMajorityBench bench;
  CHECK(bench.waits_for(3, "only 5 of 6 expected nodes", 6));
  bench.answers.nodes.erase(NodeId{12});
  CHECK(bench.waits_for(3, "no answer from n2 at n2:1", 0));
  bench.answers.answering.insert({"n2", 1});
  CHECK(bench.judge(3, 0).obstacle.empty());
  bench.answers.silent.push_back({.address = {"n9", 1}, .fault = "timeout"});
  CHECK(bench.waits_for(3, "no answer from n9:1 (timeout)", 0));
}

TEST_CASE("a roll call waits for a node that holds a lease, recovers or joins") {
  for (const auto flag :
       {&cluster::FoundPeer::holds_lease, &cluster::FoundPeer::recovers, &cluster::FoundPeer::is_joining}) {
    LostMajorityBench bench;
    bench.peer(4).*flag = true;
    CHECK_FALSE(bench.judge(3).obstacle.empty());
  }
}

TEST_CASE("a roll call judges by the newest map, not by the caller's") {
  LostMajorityBench bench;
  bench.map.revision = 12;
  bench.members({5});
  CHECK(bench.judge(3).base->revision == 12);
  bench.map.revision = 14;
  bench.map.voters = roll_ids({1, 4, 5});
  bench.members({4});
  CHECK(bench.waits_for(3, "elect"));
}

TEST_CASE("a durable voter that does not answer may return, so it counts as living") {
  RollCallBench bench;
  bench.map.nodes.edit(0).is_durable = true;
  bench.members({3, 4, 5});
  bench.seekers({11, 12});
  CHECK(bench.waits_for(3, "elect"));
}

TEST_CASE("a first map that a quorum of living founders has accepted rules out a recovery") {
  LostMajorityBench bench;
  bench.peer(11).accepted = std::make_shared<const ClusterMap>(
      ClusterMap{.cluster = ClusterId{8}, .revision = 1, .voters = roll_ids({11, 12, 13})});
  CHECK_FALSE(bench.judge(3).obstacle.empty());
}

TEST_CASE("if the next voters are lost, only a node that the present quorum needs may recover") {
  RollCallBench bench;
  bench.members({1, 2, 4});
  bench.seekers({13, 15});
  CHECK(bench.waits_for(1, "elect"));
  ++bench.map.revision;
  bench.map.next_voters = roll_ids({1, 3, 5});
  bench.peer(1).accepted = std::make_shared<const ClusterMap>(bench.map);
  CHECK(bench.judge(1).obstacle.empty());
  CHECK_FALSE(bench.judge(4).obstacle.empty());
}

TEST_CASE("two passes differ if a process was replaced or has another map") {
  const LostMajorityBench first;
  LostMajorityBench second;
  CHECK(is_unchanged(first.answers, second.answers));
  SUBCASE("process") {
    second.answers.nodes.erase(NodeId{12});
    second.seekers({22});
  }
  SUBCASE("chosen map") {
    ++second.map.revision;
    second.members({4});
  }
  SUBCASE("accepted map") { second.peer(4).accepted = second.peer(4).map; }
  CHECK_FALSE(is_unchanged(first.answers, second.answers));
}

}  // namespace
}  // namespace dht::testing
