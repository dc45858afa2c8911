// Ownership, and the events of a Placement.
#include <chrono>
#include <cstddef>
#include <list>
#include <set>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing::placement {
namespace {

using namespace std::chrono_literals;

std::set<PartitionId> owned_by(Node& node) {
  std::set<PartitionId> owned;
  for (PartitionId partition = 0; partition <= node.map()->partitions.size(); ++partition) {
    if (node.placement().owns(partition)) owned.insert(partition);
  }
  return owned;
}

/// What a program knows by the events alone.
struct Told {
  explicit Told(Node& node)
      : observation(node.placement().observe([this](const PlacementChange& change) { follow(change); })) {}

  void follow(const PlacementChange& change) {
    ++calls;
    CHECK(change.before == std::exchange(last, change).after);
    for (const PartitionId partition : change.lost)
      CHECK(owned.erase(partition) == 1);
    for (const Ownership& gained : change.gained)
      CHECK(owned.insert(gained.partition).second);
    for (const NodeRecord& member : change.members_down)
      CHECK(members.erase(member.name) == 1);
    for (const NodeRecord& member : change.members_up)
      CHECK(members.insert(member.name).second);
  }

  int calls = 0;
  PlacementChange last;
  std::set<PartitionId> owned;
  std::set<std::string> members;
  Observation observation;
};

void cut_off(Cluster& cluster, std::size_t node) {
  for (std::size_t other = 0; other < cluster.size(); ++other) {
    if (other != node) cluster.network().cut(cluster.address(node), cluster.address(other));
  }
}

TEST_CASE("placement: every node names the owner of a key") {
  Cluster cluster;
  cluster.run_for(1s);
  const std::size_t owner = scenario::primary_of(cluster, "key");
  for (std::size_t i = 0; i < 3; ++i) {
    const Placement& placement = cluster.node(i).placement();
    CHECK(placement.partition_of("key") == HashSlotPartitioner().partition_of("key", 64));
    CHECK(placement.primary_of("key").value().id == cluster.node(owner).id());
    CHECK(placement.owns_key("key").has_value() == (i == owner));
  }
}

TEST_CASE("placement: the events follow the ownerships at once, through a cut, a return and a leave") {
  Cluster cluster{{.node = {.partitions = 8}}};
  std::list<Told> told;
  for (std::size_t i = 0; i < 3; ++i)
    told.emplace_back(cluster.node(i));
  const auto run_and_compare = [&] {
    for (int step = 0; step < 1000; ++step) {
      cluster.run_for(5ms);
      std::set<PartitionId> all;
      for (std::size_t i = 0; const Told& one : told) {
        REQUIRE(one.owned == owned_by(cluster.node(i++)));
        for (const PartitionId partition : one.owned)
          REQUIRE(all.insert(partition).second);
      }
    }
  };
  run_and_compare();
  const int calls = told.front().calls;
  cluster.run_for(5s);
  CHECK(told.front().calls == calls);
  cut_off(cluster, 2);
  run_and_compare();
  CHECK(told.back().owned.empty());
  CHECK(told.front().members.size() == 2);
  cluster.network().heal();
  run_and_compare();
  CHECK(told.front().members.size() == 3);
  cluster.leave(2);
  run_and_compare();
  CHECK(told.front().owned.size() == 4);
  CHECK(told.back().members.empty());
  CHECK(told.back().last.after == nullptr);
}

TEST_CASE("placement: an ownership ends at `until`, and that is an event") {
  Cluster cluster;
  const Told told{cluster.node(2)};
  cluster.run_for(1s);
  cut_off(cluster, 2);
  cluster.run_for(100ms);
  const Placement& placement = cluster.node(2).placement();
  const Ownership owned = placement.owns(*told.owned.begin()).value();
  cluster.run_for(owned.until - placement.now() - 1us);
  CHECK(placement.owns(owned.partition));
  cluster.run_for(2us);
  CHECK_FALSE(placement.owns(owned.partition));
  CHECK(told.owned.empty());
}

TEST_CASE("placement: nodes that wait to bootstrap own nothing") {
  Cluster cluster{{.nodes = 1}};
  const NodeOptions options{.join = "node1:9876,node2:9876,node3:9876", .expect = 3, .partitions = 16};
  cluster.add_node(options);
  cluster.add_node(options);
  const Told told{cluster.node(1)};
  cluster.run_for(10s);
  CHECK(told.calls == 1);
  CHECK(owned_by(cluster.node(1)).empty());
  CHECK_FALSE(cluster.node(1).placement().primary_of("key"));
  cluster.add_node(options);
  cluster.run_for(10s);
  CHECK(told.members.size() == 3);
  CHECK(told.owned.size() >= 5);
}

TEST_CASE("placement: a removed node owns nothing, also after a restart, until it joins again") {
  Cluster cluster(durable(3));
  SUBCASE("it leaves") { REQUIRE_FALSE(cluster.leave_and_wait(2)); }
  SUBCASE("it is force-removed") {
    cut_off(cluster, 2);
    cluster.run_for(5s);
    cluster.forget(0, cluster.node(2).name());
    cluster.run_for(5s);
    cluster.network().heal();
  }
  for (int process = 0; process < 2; ++process) {
    cluster.run_for(10s);
    REQUIRE(cluster.node(2).map()->nodes.size() == 1);
    CHECK(owned_by(cluster.node(2)).empty());
    cluster.crash(2);
    cluster.restart(2);
  }
  cluster.run_for(3s);
  REQUIRE_FALSE(cluster.join_and_wait(2, 0));
  cluster.run_for(1s);
  CHECK(owned_by(cluster.node(2)).size() >= 10);
}

TEST_CASE("placement: a handler may end its observation, and an observation may outlive its node") {
  Cluster cluster;
  Observation once;
  int calls = 0;
  once = cluster.node(0).placement().observe([&](const PlacementChange&) {
    once.end();
    ++calls;
  });
  const Told told{cluster.node(0)};
  cluster.run_for(1s);
  CHECK_FALSE(told.owned.empty());
  cluster.stop(0);
  CHECK(told.owned.empty());
  CHECK(calls == 1);
}

}  // namespace
}  // namespace dht::testing::placement
