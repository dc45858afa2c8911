// Members that still run, but have a broken link or are silent. The leader excludes them, and failover serves their
// keys. The simulator's liveness runs check the same on random clusters.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/partitioner.h>
#include <dht/subscription.h>
#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"
#include "support/sick_cluster.h"

namespace dht::testing {
namespace {

using namespace std::chrono_literals;

ClusterOptions in_memory(std::size_t nodes) { return {.nodes = nodes, .seed = 7, .node = {.partitions = 32}}; }

TEST_CASE("one end of a broken link is excluded, its copies are replaced, and it returns after the repair") {
  SickCluster sick(in_memory(3));
  sick.cut(1, 2);
  CHECK(sick.time_to_put_all(0) < 3s);
  REQUIRE(sick.is_ready(1) != sick.is_ready(2));
  const std::string excluded =
      sick.is_ready(1) ? "node2 excluded: cannot reach node1" : "node1 excluded: cannot reach node2";

  sick.cluster.run_for(5s);
  const Revision settled = sick.cluster.node(0).map()->revision;
  sick.cluster.run_for(30s);
  CHECK(sick.cluster.node(0).map()->revision == settled);
  CHECK(sick.cluster.node(0).status().healthy == 32);
  for (std::size_t node = 0; node < 3; ++node)
    CHECK(sick.shows(node, excluded));
  CHECK(sick.logged(excluded) == 1);

  CHECK(sick.time_to_heal() < 6s);
  CHECK(sick.logged("no longer reported: " + excluded) == 1);
  CHECK(found(sick.cluster, 1, SickCluster::kKeyCount, "new") == SickCluster::kKeyCount);
}

TEST_CASE("a cut that is repaired at any moment delays no key by three leases, and excludes nobody for long") {
  for (Duration cut_for = 100ms; cut_for < 2500ms; cut_for += 200ms) {
    CAPTURE(cut_for.count());
    SickCluster sick(in_memory(3));
    Cluster& cluster = sick.cluster;
    sick.cut(1, 2);
    // The next requests open new connections, and these attempts outlast the cut.
    cluster.network().break_connections(cluster.address(1), cluster.address(2));
    for (int i = 0; i < SickCluster::kKeyCount; ++i)
      cluster.table(1).put("key" + std::to_string(i), "cut", [](std::error_code, WriteResult) {});
    cluster.run_for(cut_for);
    cluster.network().heal();
    const Instant repaired = cluster.timeline().now();
    while (cluster.timeline().now() < repaired + 4s) {
      CHECK(sick.time_to_put_all(0) < 3s);
      cluster.run_for(250ms);
    }
    CHECK(cluster.timeline().now() - repaired + sick.time_to_heal() < 6s);
  }
}

TEST_CASE("a member that returns is not excluded for connections that its outage has ended without notice") {
  ClusterOptions options = in_memory(3);
  for (const std::uint64_t seed : {1U, 3U, 6U, 7U}) {
    SUBCASE(std::to_string(seed).c_str()) { options.seed = seed; }
  }
  options.network.patience = 10s;
  SickCluster sick(std::move(options));
  Cluster& cluster = sick.cluster;
  // A short stall makes node 1 probe node 2.
  sick.cut(1, 2);
  for (int i = 0; i < SickCluster::kKeyCount; ++i)
    cluster.table(1).put("key" + std::to_string(i), "cut", [](std::error_code, WriteResult) {});
  cluster.run_for(400ms);
  cluster.network().heal();
  cluster.run_for(10s);
  const auto exclusions = [&] { return sick.logged("node1 excluded") + sick.logged("node2 excluded"); };
  const auto before = exclusions();
  sick.cut(0, 2);
  sick.cut(1, 2);
  cluster.run_for(3s);
  cluster.network().break_connections(cluster.address(1), cluster.address(2));
  cluster.network().heal();
  for (int round = 0; round < 20; ++round) {
    sick.time_to_put_all(1);
    cluster.run_for(250ms);
  }
  CHECK(exclusions() == before);
}

TEST_CASE("the member with the most broken links is excluded, and no other") {
  SickCluster sick(in_memory(5));
  sick.cut(1, 2);
  sick.cut(1, 3);
  sick.cut(1, 4);
  CHECK(sick.time_to_put_all(0) < 3s);
  sick.cluster.run_for(5s);
  for (std::size_t node = 0; node < 5; ++node)
    CHECK(sick.is_ready(node) == (node != 1));
}

TEST_CASE("if only one broken link of a member has work, its healthy end stays ready") {
  for (const std::size_t asking : {std::size_t{1}, std::size_t{2}, std::size_t{3}}) {
    CAPTURE(asking);
    SickCluster sick(in_memory(4));
    Cluster& cluster = sick.cluster;
    const ClusterMapPtr map = cluster.node(0).map();
    const NodeId primary = cluster.node(asking == 1 ? 2 : 1).id();
    std::string key = "k";
    while (map->partitions[HashSlotPartitioner().partition_of(key, 32)].primary != primary)
      key += "k";
    sick.cut(1, 2);
    sick.cut(1, 3);
    cluster.table(asking).get(key, [](std::error_code, const std::optional<Entry>&) {});
    CHECK_FALSE(cluster.run_until([&] { return !sick.is_ready(2) || !sick.is_ready(3); }, 10s));
    CHECK_FALSE(sick.is_ready(1));
  }
}

TEST_CASE("a link that drops large frames is named as such") {
  SickCluster sick(in_memory(3));
  sick.cluster.network().limit_frames(sick.cluster.address(1), sick.cluster.address(2), 1400);
  for (int i = 0; i < SickCluster::kKeyCount; ++i)
    sick.cluster.table(0).put("large" + std::to_string(i), std::string(4000, 'x'), [](std::error_code, WriteResult) {});
  CHECK(sick.time_to_put_all(0) < 3s);
  CHECK(sick.shows(0, "cannot reach"));
  CHECK_FALSE(sick.shows(0, "only small frames pass"));  // so far a lack of CPU time would look the same
  sick.cluster.run_for(2s);
  CHECK(sick.shows(0, "only small frames pass"));
}

TEST_CASE("if half of the members would have to go, nobody is excluded") {
  SickCluster sick(with_two_copies(in_memory(4)));
  sick.cut(1, 2);
  sick.cut(1, 3);
  sick.cut(2, 3);
  sick.time_to_put_all(0);
  sick.cluster.run_for(20s);
  CHECK(sick.shows(0, "cannot reach"));
  CHECK_FALSE(sick.shows(0, "excluded"));
  // The missing copies go to the only member that the primaries reach.
  CHECK(sick.cluster.node(0).status().healthy == 32);
}

TEST_CASE("each relapse doubles the time until an excluded member returns") {
  SickCluster sick(in_memory(3));
  std::vector<Duration> waits;
  for (int round = 0; round < 4; ++round) {
    // Two links, so that the same member is excluded each time.
    sick.cluster.network().limit_frames(sick.cluster.address(1), sick.cluster.address(0), 10'000);
    sick.cut(1, 2);
    sick.time_to_put_all(0);
    sick.cluster.run_for(3s);
    REQUIRE(sick.shows(0, "node1 excluded"));
    waits.push_back(sick.time_to_heal());
  }
  CHECK(waits[0] < 5s);
  CHECK(waits[2] > 7s);
  CHECK(waits[3] > 15s);
}

TEST_CASE("an excluded member serves again if it has the last copy of a partition") {
  SickCluster sick(durable(5));
  Cluster& cluster = sick.cluster;
  cluster.disk(1).slow_down(2s);
  // Without writes the member stays a backup while it is down.
  REQUIRE(cluster.run_until([&] { return scenario::is_down(cluster, 0, 1); }, 5s));
  cluster.run_for(2s);
  const ClusterMapPtr map = cluster.node(0).map();
  const auto backed_up = std::ranges::find_if(map->partitions, [&](const PartitionRecord& record) {
    return record.has_backup(cluster.node(1).id()) && record.primary != map->leader;
  });
  REQUIRE(backed_up != map->partitions.end());
  std::size_t primary = 0;
  while (cluster.node(primary).id() != backed_up->primary)
    ++primary;
  cluster.crash(primary);
  cluster.run_for(2min);
  const auto partition = static_cast<std::size_t>(std::distance(map->partitions.begin(), backed_up));
  CHECK(cluster.node(0).status().health[partition] == PartitionHealth::healthy);
  CHECK(scenario::is_down(cluster, 0, 1));
}

TEST_CASE("a member with a last copy hands it to a member that it reaches before it is excluded") {
  ClusterOptions options = in_memory(3);
  options.node.replicas = 1;
  SickCluster sick(std::move(options));
  sick.cut(1, 2);
  CHECK(sick.time_to_put_all(1) < 20s);
  sick.cluster.run_for(10s);
  CHECK(sick.is_ready(1) != sick.is_ready(2));
  CHECK(sick.cluster.node(0).status().unserved == 0);
  CHECK(found(sick.cluster, 0, SickCluster::kKeyCount, "new") == SickCluster::kKeyCount);
}

TEST_CASE("an excluded member refuses at once what it cannot pass on") {
  SickCluster sick(in_memory(3));
  sick.cut(1, 2);
  sick.time_to_put_all(0);
  sick.cluster.run_for(5s);
  const std::size_t excluded = sick.is_ready(1) ? 2 : 1;
  const Instant start = sick.cluster.timeline().now();
  for (int i = 0; i < SickCluster::kKeyCount; ++i) {
    const std::string key = "key" + std::to_string(i);
    std::error_code error;
    sick.cluster.table(excluded).put(key, "newer", error);
    CHECK(error == (scenario::is_primary(sick.cluster, 0, key) ? std::error_code{} : Errc::not_applied));
  }
  CHECK(sick.cluster.timeline().now() - start < 1s);
}

TEST_CASE("a member with a broken link stays down when the leader crashes") {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    // A durable member keeps its vote while it is down, so it could be elected.
    SickCluster sick(durable(5, seed));
    Cluster& cluster = sick.cluster;
    sick.cut(1, 2);
    sick.time_to_put_all(0);
    cluster.run_for(3s);
    const std::size_t excluded = sick.is_ready(1) ? 2 : 1;
    REQUIRE(scenario::is_down(cluster, 4, excluded));
    put_all(cluster, 0, 400, "all");  // these writes remove it as a backup, so the crash leaves it no last copy
    // The next leader hears the healthy end last.
    for (const std::size_t next : {3U, 4U})
      cluster.network().slow_one_way(cluster.address(3 - excluded), cluster.address(next), 100ms);
    cluster.crash(0);
    CHECK_FALSE(cluster.run_until([&] { return !scenario::is_down(cluster, 4, excluded); }, 10s));
    CHECK(scenario::leader_of(cluster, 4) > 2);
    CHECK(sick.is_ready(3 - excluded));
  }
}

TEST_CASE("the last copies of an excluded member move without waiting for a crashed member") {
  std::optional<std::uint32_t> minimum;
  Duration limit = 3s;
  SUBCASE("with a minimum of one") { minimum = 1; }
  // The minimum needs the excluded member, so a write waits until the primary has given up that backup.
  SUBCASE("with the automatic minimum") { limit += 1s; }
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    ClusterOptions options = durable(5, seed);
    options.node.min_copies = minimum;
    options.node.partitions = 128;
    SickCluster sick(std::move(options));
    Cluster& cluster = sick.cluster;
    sick.cut(1, 2);
    // After reads alone the excluded member is still a backup.
    for (int i = 0; i < SickCluster::kKeyCount; ++i)
      cluster.table(2).get("key" + std::to_string(i), [](std::error_code, const std::optional<Entry>&) {});
    cluster.run_for(3s);
    const std::size_t excluded = sick.is_ready(1) ? 2 : 1;
    REQUIRE(scenario::is_down(cluster, 0, excluded));
    const std::size_t victim = seed % 2 == 0 ? 0 : 4;
    const ClusterMapPtr map = cluster.node(0).map();
    std::vector<int> keys;
    for (int i = 0; i < 400; ++i) {
      const PartitionRecord& record =
          map->partitions[HashSlotPartitioner().partition_of("key" + std::to_string(i), 128)];
      if (record.primary == cluster.node(victim).id() && record.has_backup(cluster.node(excluded).id()))
        keys.push_back(i);
    }
    REQUIRE_FALSE(keys.empty());
    cluster.crash(victim, MemoryNetwork::Crash::machine);
    CHECK(sick.time_to_put(3 - excluded, keys) < (victim == 0 ? limit + 2s : limit));
  }
}

TEST_CASE("an excluded member does not wait for a copy over a broken link") {
  ClusterOptions options = in_memory(5);
  options.node.replicas = 1;
  options.network.patience = 1min;
  SickCluster sick(std::move(options));
  Cluster& cluster = sick.cluster;
  sick.cut(1, 2);
  for (int i = 0; i < SickCluster::kKeyCount; ++i)
    cluster.table(2).get("key" + std::to_string(i), [](std::error_code, const std::optional<Entry>&) {});
  REQUIRE(cluster.run_until([&] { return cluster.node(0).status().moving > 0; }, 5s));
  const ClusterMapPtr map = cluster.node(0).map();
  const auto moves = std::ranges::find_if(map->partitions, [](const auto& record) { return !record.learners.empty(); });
  const std::size_t excluded = moves->primary == cluster.node(1).id() ? 1 : 2;
  sick.cut(excluded, 3);
  CHECK(cluster.run_until([&] { return scenario::is_down(cluster, 0, excluded); }, 5s));
}

TEST_CASE("a broken link that only pub/sub uses is found") {
  ClusterOptions options = in_memory(5);
  options.node.partitions = 1;
  options.network.patience = 1min;
  SickCluster sick(std::move(options));
  Cluster& cluster = sick.cluster;
  std::vector<std::size_t> idle;
  for (std::size_t node = 1; node < 5; ++node) {
    if (!cluster.node(0).map()->partitions[0].is_held_by(cluster.node(node).id())) idle.push_back(node);
  }
  cluster.table(idle[0]).publish("news", "opens the connections");
  sick.cut(idle[0], idle[1]);
  cluster.run_for(5s);
  CHECK(sick.symptoms(0).empty());

  const Instant start = cluster.timeline().now();
  bool is_answered = false;
  SUBCASE("by a message") {
    cluster.table(idle[0]).publish("news", "text", {}, [&](std::error_code, std::uint64_t) { is_answered = true; });
  }
  SUBCASE("by a subscription") {
    Subscription::open(cluster.table(idle[0]), {.channels = {"news"}},
                       [&](std::error_code, const Subscription&) { is_answered = true; });
  }
  REQUIRE(cluster.run_until([&] { return is_answered; }, 10s));
  CHECK(cluster.timeline().now() - start < 3s);
  CHECK(sick.shows(0, "excluded: cannot reach"));
}

TEST_CASE("an excluded member can leave") {
  SickCluster sick(in_memory(3));
  sick.cut(1, 2);
  sick.time_to_put_all(0);
  sick.cluster.run_for(5s);
  const PendingStatus leave = sick.cluster.leave_for_good(sick.is_ready(1) ? 2 : 1);
  REQUIRE(sick.cluster.run_until([&] { return leave.is_done(); }, 5s));
  CHECK_FALSE(leave.status());
  CHECK(sick.cluster.node(0).map()->nodes.size() == 2);
}

TEST_CASE("requests that were sent to a dead machine do not wait for their deadline") {
  ClusterOptions options = in_memory(3);
  options.network.patience = 1min;
  SickCluster sick(std::move(options));
  Cluster& cluster = sick.cluster;
  int i = 0;
  while (!scenario::is_primary(cluster, 1, "key" + std::to_string(i)))
    ++i;
  const std::string key = "key" + std::to_string(i);
  cluster.crash(1, MemoryNetwork::Crash::machine);
  const Instant start = cluster.timeline().now();
  SUBCASE("a read follows the new primary") { CHECK(cluster.table(0).get(key, {.deadline = 30s})); }
  SUBCASE("so does a write") { CHECK_NOTHROW(cluster.table(0).put(key, "new", {.deadline = 30s})); }
  CHECK(cluster.timeline().now() - start < 2s);
}

TEST_CASE("a write that never reached a paused primary goes to the new one") {
  for (Duration delay = 0ms; delay < 1500ms; delay += 100ms) {
    Cluster cluster(in_memory(3));
    std::string key = "key";
    while (!scenario::is_primary(cluster, 1, key))
      key += "x";
    cluster.pause(1);
    cluster.run_for(delay);
    std::error_code error;
    cluster.table(2).put(key, "new", error);
    CHECK_FALSE(error);
  }
}

TEST_CASE("copies that do not advance are reported, and go on when they can") {
  SickCluster sick(durable(1));
  Cluster& cluster = sick.cluster;
  const PendingStatus join = cluster.join(cluster.add_node(), 0);
  REQUIRE(cluster.run_until([&] { return cluster.node(0).status().moving > 0; }, 10s));
  // One of two members is never excluded, so the copies wait for this disk.
  cluster.disk(0).hang(DiskCalls::all);
  CHECK(cluster.run_until([&] { return sick.shows(0, "node0: no copy has advanced for 10 s"); }, 15s));
  cluster.disk(0).resume();
  CHECK(sick.time_to_heal() < 10s);
  CHECK(cluster.run_until([&] { return join.is_done(); }, 10s));
}

}  // namespace
}  // namespace dht::testing
