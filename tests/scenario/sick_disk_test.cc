// Members that still run, but have a slow or hanging disk. The leader excludes them, and failover serves their
// keys. The simulator's liveness runs check the same on random clusters.
#include <chrono>
#include <cstddef>
#include <string>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/partitioner.h>
#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"
#include "support/sick_cluster.h"

namespace dht::testing {
namespace {

using namespace std::chrono_literals;

TEST_CASE("the last copies of a member whose disk hangs do not hold up its other partitions") {
  SickCluster sick(with_two_copies(durable(5)));
  Cluster& cluster = sick.cluster;
  cluster.crash(2);
  sick.time_to_put_all(0);
  const ClusterMapPtr map = cluster.node(0).map();
  const NodeId victim = cluster.node(1).id();
  REQUIRE(cluster.node(0).status().members[map->index_of(victim)].only_copy > 0);
  cluster.disk(1).hang();
  const Instant start = cluster.timeline().now();
  int shared = 0;
  for (int i = 0; i < SickCluster::kKeyCount; ++i) {
    const std::string key = "key" + std::to_string(i);
    const PartitionRecord& record = map->partitions[HashSlotPartitioner().partition_of(key, 32)];
    if (record.primary != victim || record.backups.empty()) continue;
    ++shared;
    std::error_code error;
    cluster.table(0).put(key, "first", error);
    cluster.table(0).put(key, "second");
  }
  CHECK(shared > 0);
  CHECK(cluster.timeline().now() - start < 3s);
}

TEST_CASE("a member whose disk hangs stays down while the leader restarts") {
  SickCluster sick(durable(5));
  Cluster& cluster = sick.cluster;
  cluster.disk(1).hang();
  cluster.run_for(6s);
  stop_in_order(cluster, 0);
  CHECK_FALSE(cluster.run_until([&] { return !scenario::is_down(cluster, 2, 1); }, 3s));
  cluster.restart(0);
  CHECK_FALSE(cluster.run_until([&] { return !scenario::is_down(cluster, 2, 1); }, 10s));
  CHECK(sick.time_to_put_all(2) < 1s);
}

TEST_CASE("a member whose disk hangs is excluded once, and the status names the disk") {
  SickCluster sick(durable(3));
  sick.cluster.disk(1).hang();
  CHECK(sick.time_to_put_all(0) < 3s);
  sick.cluster.run_for(30s);
  CHECK_FALSE(sick.is_ready(1));
  CHECK(sick.shows(2, "node1 excluded: its disk is slow"));
  CHECK(sick.shows(2, "node1: sync pending for 3"));
  CHECK(sick.logged("node1 at node1:9876 is down") == 1);
  CHECK(sick.cluster.node(0).status().healthy == 32);

  SUBCASE("it returns when the disk does") {
    sick.cluster.disk(1).resume();
    CHECK(sick.time_to_heal() < 8s);
  }
  SUBCASE("it can step aside") {
    const PendingStatus aside = sick.cluster.step_aside(1);
    CHECK(sick.cluster.run_until([&] { return aside.is_done(); }, 2s));
  }
  SUBCASE("a restart ends the exclusion") {
    sick.cluster.crash(1);
    sick.cluster.disk(1).resume();
    sick.cluster.restart(1);
    CHECK(sick.cluster.run_until([&] { return sick.is_ready(1); }, 1s));
  }
}

TEST_CASE("a leader whose disk hangs hands over, and its crash loses no partition") {
  SickCluster sick(durable(3));
  sick.cluster.disk(0).hang();
  CHECK(sick.time_to_put_all(1) < 5s);
  CHECK(scenario::leader_of(sick.cluster, 1) != 0);
  sick.cluster.crash(0, MemoryNetwork::Crash::machine);
  sick.cluster.run_for(3s);
  CHECK(found(sick.cluster, 2, SickCluster::kKeyCount, "new") == SickCluster::kKeyCount);
}

TEST_CASE("with all disks slow, the cluster is slow but whole") {
  SickCluster sick(durable(3));
  const Revision before = sick.cluster.node(0).map()->revision;
  for (std::size_t node = 0; node < 3; ++node)
    sick.cluster.disk(node).slow_down(3s);
  CHECK(sick.time_to_put_all(0) >= 3s);
  sick.cluster.run_for(20s);
  CHECK(sick.cluster.node(0).map()->revision == before);
  CHECK(sick.logged("this node holds no lease") == 0);
  CHECK(sick.shows(0, "node2: sync pending"));
  CHECK_FALSE(sick.shows(0, "excluded"));

  SUBCASE("it even survives the crash of its leader") {
    sick.cluster.crash(0);
    CHECK(sick.cluster.run_until(
        [&] {
          return sick.cluster.node(1).status().unserved == 0 && sick.is_ready(2) &&
                 scenario::is_down(sick.cluster, 1, 0);
        },
        2min));
  }
}

TEST_CASE("a pause of a process is not taken for a slow disk") {
  SickCluster sick(durable(3));
  for (int round = 0; round < 20; ++round) {
    sick.cluster.run_for(1s + round * 13ms);
    sick.cluster.disk(1).slow_down(100ms);
    sick.cluster.pause(1);
    sick.cluster.run_for(3s);
    sick.cluster.resume(1);
  }
  CHECK(sick.logged("node1: sync pending") == 0);
  CHECK(sick.logged("node1 excluded") == 0);
}

}  // namespace
}  // namespace dht::testing
