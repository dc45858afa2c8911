// A majority of the voters is lost, and an operator recovers the cluster by force at a survivor.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include <doctest/doctest.h>

#include <dht/partitioner.h>
#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing {

using namespace std::chrono_literals;

namespace {

/// Three nodes with two copies of each entry. Only the last one runs. It was recovered by force.
struct Recovered {
  explicit Recovered(ClusterOptions options = durable(3)) : cluster(with_two_copies(std::move(options))) {
    put_all(cluster, 0, kKeys, "a");
    for (const std::size_t i : {0U, 1U, 2U})
      cluster.crash(i);
    cluster.restart(2);
    cluster.run_for(5s);
    CHECK_FALSE(cluster.node(2).is_ready());
    const auto recovery = cluster.recover(2);
    REQUIRE(cluster.run_until([&] { return recovery.is_done() && cluster.node(2).is_ready(); }, 30s));
    CHECK_FALSE(recovery.status());
    cluster.run_for(3s);
  }
  /// How many keys the node answers for.
  int served() {
    int count = 0;
    for (int i = 0; i < kKeys; ++i) {
      std::error_code error;
      const auto entry = cluster.table(2).get("key" + std::to_string(i), {.deadline = 100ms}, error);
      if (!error && entry) ++count;
    }
    return count;
  }

  static constexpr int kKeys = 60;
  Cluster cluster;
};

std::size_t count_entries(const SimulatedDisk& disk) {
  std::size_t count = 0;
  for (const auto& [partition, entries] : disk.entries())
    count += entries.size();
  return count;
}

ClusterOptions single_copies(std::uint64_t seed) {
  ClusterOptions options = durable(3, seed);
  options.node.replicas = 1;
  return options;
}

/// Fills the cluster, and lets the node's disk hang until its partitions have moved. Returns how many entries it had.
std::size_t drain_with_hanging_disk(Cluster& cluster, std::size_t node) {
  put_all(cluster, 0, 60, "a");
  const std::size_t stored = count_entries(cluster.disk(node));
  REQUIRE(stored > 0);
  cluster.disk(node).hang();
  const NodeId id = cluster.node(node).id();
  const auto is_drained = [&] {
    return std::ranges::count(cluster.node(node).map()->partitions, id, &PartitionRecord::primary) == 0;
  };
  REQUIRE(cluster.run_until(is_drained, 30s));
  cluster.run_for(1s);
  return stored;
}

}  // namespace

TEST_CASE("a node that was recovered by force serves the copies that it has, also after a restart") {
  Recovered at;
  const int kept = at.served();
  CHECK(kept > 20);
  CHECK(kept < Recovered::kKeys);
  const ClusterId id = at.cluster.node(2).map()->cluster;
  at.cluster.crash(2);
  at.cluster.restart(2);
  REQUIRE(at.cluster.run_until([&] { return at.cluster.node(2).is_ready(); }, 30s));
  CHECK(at.cluster.node(2).map()->cluster == id);
  at.cluster.run_for(3s);
  CHECK(at.served() == kept);
}

TEST_CASE("if two survivors are recovered by force at the same time, at most one recovery succeeds") {
  for (const Duration between : {Duration{0}, Duration{1ms}, Duration{1s}}) {
    CAPTURE(between.count());
    Cluster cluster(durable(5));
    put_all(cluster, 0, 60, "a");
    for (std::size_t i = 0; i < 3; ++i)
      cluster.crash(i);
    cluster.run_for(5s);
    const auto first = cluster.recover(3);
    cluster.run_for(between);
    const auto second = cluster.recover(4);
    REQUIRE(cluster.run_until([&] { return first.is_done() && second.is_done(); }, 30s));
    CHECK((first.status() || second.status()));
    if (first.status() && second.status()) {
      const auto again = cluster.recover(3);
      REQUIRE(cluster.run_until([&] { return again.is_done(); }, 30s));
      CHECK_FALSE(again.status());
    }
    REQUIRE(cluster.run_until([&] { return cluster.node(3).is_ready() && cluster.node(4).is_ready(); }, 30s));
    CHECK(cluster.node(3).map()->cluster == cluster.node(4).map()->cluster);
  }
}

TEST_CASE("members that come back after a forced recovery bring the entries that only they had, and no deleted ones") {
  Recovered at;
  int deleted = 0;
  for (int i = 0; i < 30; ++i) {
    std::error_code error;
    const WriteResult result = at.cluster.table(2).erase("key" + std::to_string(i), {.deadline = 100ms}, error);
    if (!error && result.existed) ++deleted;
  }
  CHECK(deleted > 5);
  SUBCASE("one after the other") {
    at.cluster.restart(0);
    REQUIRE(at.cluster.run_until([&] { return at.cluster.node(0).is_ready(); }, 60s));
    at.cluster.restart(1);
  }
  // Together they are a majority of the old cluster.
  SUBCASE("at once") {
    at.cluster.restart(0);
    at.cluster.restart(1);
  }
  REQUIRE(at.cluster.run_until(
      [&] { return at.cluster.node(0).is_ready() && at.cluster.node(1).is_ready() && is_whole(at.cluster); }, 60s));
  CHECK(found(at.cluster, 0, Recovered::kKeys, "a") == Recovered::kKeys - deleted);
}

TEST_CASE("a member that is forgotten after a forced recovery goes on alone and brings back no deleted entry") {
  Recovered at;
  const auto forgotten = at.cluster.force_forget(2, "node0,node1");
  REQUIRE(at.cluster.run_until([&] { return forgotten.is_done(); }, 30s));
  CHECK_FALSE(forgotten.status());
  const int kept = found(at.cluster, 2, Recovered::kKeys, "a");
  for (int i = 0; i < Recovered::kKeys; ++i)
    at.cluster.table(2).erase("key" + std::to_string(i));
  CHECK(kept > 20);
  at.cluster.restart(0);
  REQUIRE(at.cluster.run_until([&] { return at.cluster.node(0).map()->nodes.size() == 1; }, 30s));
  REQUIRE_FALSE(at.cluster.join_and_wait(0, 2));
  CHECK(found(at.cluster, 0, Recovered::kKeys, "a") == 0);
  CHECK(at.cluster.node(2).map()->nodes.size() == 2);
}

TEST_CASE("a restarted survivor of a forced recovery does not join a force-removed member") {
  for (std::uint64_t seed = 0; seed < 12; ++seed) {
    CAPTURE(seed);
    const bool removed_has_seeds = seed % 2 == 0;
    const int kept_keys = seed % 4 < 2 ? 1 : 0;
    ClusterOptions options = with_serving_leavers(durable(3, seed));
    bool is_recovered = false;
    options.on_new_process = [&](const NewProcess& process) {
      if (is_recovered && (process.node == 2 || removed_has_seeds))
        process.options.join = "node0:9876,node1:9876,node2:9876";
      return std::shared_ptr<void>();
    };
    Recovered at{std::move(options)};
    is_recovered = true;
    const auto forgotten = at.cluster.force_forget(2, "node0,node1");
    REQUIRE(at.cluster.run_until([&] { return forgotten.is_done(); }, 30s));
    const ClusterId id = at.cluster.node(2).map()->cluster;
    for (int i = 0; i < Recovered::kKeys; ++i)
      at.cluster.table(2).erase("key" + std::to_string(i));
    put_all(at.cluster, 2, kept_keys, "a");
    at.cluster.crash(2);
    at.cluster.restart(2);
    at.cluster.restart(0);
    at.cluster.run_for(70s);
    CHECK(at.cluster.node(2).map()->cluster == id);
    CHECK(at.cluster.node(2).map()->nodes.size() == (removed_has_seeds ? 2 : 1));
    CHECK(at.served() == kept_keys);
    const std::string warning = at.cluster.node(2).status().other_cluster;
    CHECK((warning.find("deleted keys would return") == std::string::npos) == removed_has_seeds);
  }
}

TEST_CASE("a partition of a forgotten member goes on with the newest of its old copies") {
  ClusterOptions options = durable(5);
  options.node.partitions = 1;
  options.node.replicas = 3;
  options.node.min_copies = 1;  // so that the last write is on one copy
  options.node.return_patience = 1h;
  Cluster cluster(std::move(options));
  const PartitionRecord record = cluster.node(0).map()->partitions[0];
  std::size_t primary = 0;
  std::vector<std::size_t> backups;
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    if (record.primary == cluster.node(i).id()) primary = i;
    if (record.has_backup(cluster.node(i).id())) backups.push_back(i);
  }
  for (const std::size_t backup : backups) {
    put_all(cluster, primary, 1, backup == backups[0] ? "oldest" : "newest");
    cluster.crash(backup);
    cluster.run_for(5s);
  }
  put_all(cluster, primary, 1, "lost");
  const std::string name = cluster.node(primary).name();
  cluster.crash(primary);
  for (const std::size_t backup : backups)
    cluster.restart(backup);
  cluster.run_for(10s);
  cluster.force_forget(backups[0], name);
  cluster.run_for(5s);
  CHECK(found(cluster, backups[0], 1, "newest") == 1);
}

TEST_CASE("members with a newer map than the recovered one come back as new members, with their entries") {
  Failures failures;
  ClusterOptions options = failures.watch(durable(3));
  options.node.replicas = 1;
  Cluster cluster(std::move(options));
  put_all(cluster, 0, 60, "a");
  cluster.crash(2);
  REQUIRE(cluster.run_until([&] { return scenario::is_down(cluster, 0, 2); }, 10s));
  // Partitions of the other two nodes move to the newcomer.
  const std::size_t newcomer = cluster.add_node();
  REQUIRE_FALSE(cluster.join_and_wait(newcomer, 0));
  const ClusterMapPtr map = cluster.node(0).map();
  int unknown = 0;  // keys of a member that the recovered map does not know
  for (int i = 0; i < 60; ++i) {
    const PartitionId p = HashSlotPartitioner().partition_of("key" + std::to_string(i), map->settings.partitions);
    unknown += map->partitions[p].primary == cluster.node(newcomer).id() ? 1 : 0;
  }
  CHECK(unknown > 0);
  cluster.run_for(30ms);  // until the newest map is on the disks
  for (const std::size_t i : {std::size_t{0}, std::size_t{1}, newcomer})
    cluster.stop(i);  // a crash could undo the drops of the moved partitions
  cluster.restart(2);
  cluster.run_for(5s);
  const auto recovery = cluster.recover(2);
  REQUIRE(cluster.run_until([&] { return recovery.is_done() && cluster.node(2).is_ready(); }, 30s));
  for (const std::size_t i : {std::size_t{0}, std::size_t{1}}) {
    cluster.restart(i);
    REQUIRE(cluster.run_until([&] { return failures.of.contains(i); }, 30s));
    CHECK_MESSAGE(failures.of[i].find("have moved since. Forget the former node") != std::string::npos, failures.of[i]);
    CHECK(cluster.node(i).may_start_again());
    cluster.stop(i);
    cluster.restart(i);
    REQUIRE(cluster.run_until([&] { return cluster.node(i).is_ready(); }, 30s));
  }
  cluster.restart(newcomer);
  REQUIRE(cluster.run_until([&] { return cluster.node(newcomer).map()->nodes.size() == 1; }, 30s));
  const auto forgotten = cluster.force_forget(2, "node0,node1");
  REQUIRE(cluster.run_until([&] { return forgotten.is_done(); }, 30s));
  CHECK_MESSAGE(!forgotten.status(), forgotten.status().message);
  REQUIRE_FALSE(cluster.join_and_wait(newcomer, 2));
  REQUIRE(cluster.run_until([&] { return is_whole(cluster); }, 30s));
  CHECK(found(cluster, 2, 60, "a") == 60 - unknown);
}

TEST_CASE("a node drops moved partitions when its map is on disk") {
  Cluster cluster(single_copies(1));
  const std::size_t stored = drain_with_hanging_disk(cluster, 2);
  CHECK(count_entries(cluster.disk(2)) == stored);
  cluster.disk(2).resume();
  CHECK(cluster.run_until([&] { return count_entries(cluster.disk(2)) == 0; }, 100ms));
}

TEST_CASE("a forced recovery finds each copy of the stored map, although newer maps had moved them") {
  // Without their copies, node 0 would serve partitions in their first epoch empty, and node 2 would serve none.
  for (const std::size_t sick : {0U, 2U}) {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
      CAPTURE(sick);
      CAPTURE(seed);
      Cluster cluster(single_copies(seed));
      drain_with_hanging_disk(cluster, sick);
      for (const std::size_t i : {0U, 1U, 2U})
        cluster.crash(i);
      cluster.disk(sick).resume();
      cluster.restart(sick);
      cluster.run_for(5s);
      const auto recovery = cluster.recover(sick);
      REQUIRE(cluster.run_until([&] { return recovery.is_done() && cluster.node(sick).is_ready(); }, 30s));
      for (const std::size_t i : {std::size_t{1}, 2 - sick})
        cluster.restart(i);
      REQUIRE(cluster.run_until([&] { return is_whole(cluster); }, 30s));
      CHECK(found(cluster, sick, 60, "a") == 60);
    }
  }
}

}  // namespace dht::testing
