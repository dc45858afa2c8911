// Clusters in which some members have disks, and others keep their entries in memory.
#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"

namespace scenario::mixed {
namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;

constexpr int kEntries = 300;

/// The nodes for which `is_in_memory` holds use no disk.
template <typename IsInMemory>
dht::testing::ClusterOptions mixed_options(std::size_t nodes, IsInMemory is_in_memory) {
  return {.nodes = nodes, .durable = true, .on_new_process = [is_in_memory](const dht::testing::NewProcess& process) {
            if (is_in_memory(process.node)) process.parts.storage = dht::make_memory_storage();
            return std::shared_ptr<void>();
          }};
}

dht::MemberStatus member(Cluster& cluster, std::size_t seen_by, std::size_t node) {
  for (const dht::MemberStatus& one : cluster.node(seen_by).status().members) {
    if (one.address == cluster.address(node)) return one;
  }
  return {};
}

std::uint32_t copies_at(Cluster& cluster, std::size_t node) {
  const dht::MemberStatus status = member(cluster, node, node);
  return status.primary + status.backup;
}

int readable_entries(Cluster& cluster, std::size_t node) {
  int count = 0;
  for (int i = 0; i < kEntries; ++i)
    count += read(cluster, node, "key" + std::to_string(i)) == "v" ? 1 : 0;
  return count;
}

TEST_CASE("visitors in memory get no copy and no vote, and their crash leaves the cluster healthy") {
  Cluster cluster{mixed_options(5, [](std::size_t node) { return node >= 3; })};
  fill(cluster, 3, "key", kEntries);
  cluster.run_for(5s);
  CHECK(copies_at(cluster, 3) + copies_at(cluster, 4) == 0);
  CHECK(cluster.node(0).map()->voters.size() == 3);
  cluster.crash(3);
  cluster.crash(4);
  CHECK(readable_entries(cluster, 0) == kEntries);
  cluster.run_for(5s);
  const dht::NodeStatus status = cluster.node(0).status();
  CHECK(status.healthy == 64);
  CHECK(status.no_durable_copy == 0);
  CHECK(member(cluster, 0, 3).is_dispensable);
  CHECK_FALSE(member(cluster, 0, 1).is_dispensable);
}

TEST_CASE("too few durable members keep a copy of every partition, and members in memory have the rest") {
  for (const std::uint32_t replicas : {2U, 3U}) {
    const std::size_t disks = replicas - 1;
    dht::testing::ClusterOptions options = mixed_options(5, [disks](std::size_t node) { return node >= disks; });
    options.node.replicas = replicas;
    Cluster cluster{std::move(options)};
    cluster.run_for(5s);
    for (std::size_t node = 0; node < cluster.size(); ++node)
      CHECK((node < disks ? copies_at(cluster, node) == 64 : copies_at(cluster, node) >= 16));
    CHECK(cluster.node(0).status().healthy == 64);
    CHECK(cluster.node(0).map()->voters.size() == 3);
  }
}

TEST_CASE("members in memory keep their copies until durable members have caught up") {
  Cluster cluster{mixed_options(3, [](std::size_t node) { return node < 3; })};
  fill(cluster, 0, "key", kEntries);
  CHECK(cluster.node(0).status().no_durable_copy == 64);
  std::vector<dht::testing::PendingStatus> joins;
  joins.reserve(3);
  for (int i = 0; i < 3; ++i)
    joins.push_back(cluster.join(cluster.add_node(), 0));
  bool has_lacked_copy = false;
  REQUIRE(cluster.run_until([&] {
    for (const dht::PartitionRecord& partition : cluster.node(0).map()->partitions)
      has_lacked_copy = has_lacked_copy || partition.backups.empty();
    return std::ranges::all_of(joins, &dht::testing::PendingStatus::is_done);
  }));
  cluster.run_for(5s);
  CHECK_FALSE(has_lacked_copy);
  CHECK(cluster.node(3).status().no_durable_copy == 0);
  for (const std::size_t node : {0U, 1U, 2U}) {
    CHECK(copies_at(cluster, node) == 0);
    cluster.crash(node);
  }
  cluster.run_for(10s);
  CHECK(readable_entries(cluster, 3) == kEntries);
}

TEST_CASE("a member in memory takes the second copies while a durable member is gone, and gives them back") {
  dht::testing::ClusterOptions options = mixed_options(3, [](std::size_t node) { return node == 2; });
  options.node.replicas = 2;
  Cluster cluster{std::move(options)};
  fill(cluster, 0, "key", kEntries);
  CHECK(copies_at(cluster, 2) == 0);
  cluster.crash(1);
  cluster.run_for(1min);
  CHECK(copies_at(cluster, 2) == 64);
  CHECK(cluster.node(0).status().no_durable_copy == 0);
  cluster.restart(1);
  cluster.run_for(1min);
  CHECK(copies_at(cluster, 2) == 0);
  CHECK(readable_entries(cluster, 2) == kEntries);
}

TEST_CASE("a node that has no cluster yet says what to do") {
  Cluster cluster{{.nodes = 0}};
  const std::size_t node = cluster.add_node({.join = "nobody:9876"});
  cluster.run_for(3s);
  CHECK_THROWS_WITH(cluster.table(node).get("key"), doctest::Contains("wait_until_ready"));
}

}  // namespace
}  // namespace scenario::mixed
