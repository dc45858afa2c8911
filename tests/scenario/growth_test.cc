// Growth: what a member is sent does not depend on the size of its cluster, unless it asks for statistics.
#include <doctest/doctest.h>

#include "support/durable_cluster.h"
#include "support/workload.h"

namespace dht::testing {

namespace {

/// Runs `action`. Returns the bytes of the control messages that the node gets meanwhile.
std::size_t control_bytes_to(Cluster& cluster, std::size_t node, Function<void()> action) {
  std::size_t bytes = 0;
  cluster.network().set_filter([&](const Address&, const Address& to, Lane lane, Frame frame) {
    if (lane == Lane::control && to == cluster.address(node)) bytes += frame.payload.size();
    return true;
  });
  action();
  cluster.network().set_filter({});
  return bytes;
}

/// Starts nodes behind the name "table", and waits until they are one cluster.
void start_behind_one_name(Cluster& cluster, std::size_t nodes) {
  std::vector<Address> addresses;
  while (cluster.size() < nodes)
    addresses.push_back(cluster.address(cluster.add_node()));
  cluster.network().set_name({"table", 9876}, addresses);
  cluster.run_for(std::chrono::seconds(8));
  REQUIRE(is_whole(cluster));
  REQUIRE(cluster.node(0).map()->nodes.size() == nodes);
}

struct FetchedStatistics {
  FetchedStatistics(Cluster& cluster, std::size_t node) {
    cluster.node(node).fetch_statistics([this](std::error_code given, ClusterStatisticsPtr result) {
      error = given;
      statistics = std::move(result);
    });
  }

  std::error_code error;
  ClusterStatisticsPtr statistics;
};

}  // namespace

TEST_CASE("in a large cluster a member gets short answers, and an old directory is still recognized") {
  constexpr std::size_t kLast = 23;
  Failures failures;
  Cluster cluster(failures.watch(durable(kLast + 1)));
  REQUIRE_FALSE(cluster.node(0).map()->is_voter(cluster.node(kLast).id()));
  SimulatedDisk snapshot(1);
  snapshot.copy_from(cluster.disk(kLast));
  cluster.run_for(std::chrono::seconds(2));
  CHECK(control_bytes_to(cluster, kLast, [&] { cluster.run_for(std::chrono::seconds(2)); }) < 8 * 50);

  cluster.crash(0);  // the leader
  cluster.crash(kLast);
  cluster.disk(kLast).copy_from(snapshot);
  cluster.restart(kLast);
  cluster.run_for(std::chrono::seconds(4));
  CHECK(failures.of[kLast].starts_with("the directory is older"));
}

TEST_CASE("a member that has missed maps gets only the differences") {
  Cluster cluster({.nodes = 4, .node = {.partitions = 1024, .replicas = 1}});
  cluster.network().cut(cluster.address(0), cluster.address(3));
  const std::size_t bytes = control_bytes_to(cluster, 3, [&] {
    cluster.run_for(std::chrono::seconds(3));
    CHECK(cluster.node(0).map()->find(cluster.node(3).id())->state == NodeState::down);
    cluster.network().heal();
    cluster.run_for(std::chrono::seconds(3));
  });
  CHECK(cluster.node(3).is_ready());
  CHECK(*cluster.node(3).map() == *cluster.node(0).map());
  CHECK(bytes < encode(*cluster.node(0).map()).size() / 2);
}

TEST_CASE("under load a join moves its partitions slowly, but a leave and a repair do not") {
  Cluster cluster({.node = {.partitions = 256}});
  scenario::Workload workload(cluster, {0, 1, 2}, {.clients = 24});
  workload.begin();
  cluster.run_for(2s);  // the nodes measure their load over a second
  const auto time_of = [&](Function<void()> step) {
    const Instant begun = cluster.timeline().now();
    step();
    return cluster.timeline().now() - begun;
  };
  const Duration join = time_of([&] { REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 0)); });
  SUBCASE("leave") {
    CHECK(time_of([&] { REQUIRE_FALSE(cluster.leave_and_wait(3)); }) < join / 2);
  }
  SUBCASE("repair") {
    const NodeId crashed = cluster.node(3).id();
    cluster.crash(3);
    cluster.run_until([&] { return cluster.node(0).map()->find(crashed)->state == NodeState::down; });
    CHECK(time_of([&] { cluster.run_until([&] { return is_whole(cluster); }); }) < join / 2);
  }
  workload.finish();
}

TEST_CASE("the maps of a join grow neither with empty partitions nor with slow copies") {
  const auto maps_of_join = [](std::uint32_t partitions, Duration disk_delay) {
    Cluster cluster({.nodes = 0,
                     .node = {.join = "table:9876", .expect = 2, .partitions = partitions, .replicas = 2},
                     .durable = true});
    start_behind_one_name(cluster, 2);
    const Revision before = cluster.node(0).map()->revision;
    const std::size_t added = cluster.add_node();
    cluster.disk(added).slow_down(disk_delay);
    for (Revision seen = 0; std::exchange(seen, cluster.node(0).map()->revision) != cluster.node(0).map()->revision;)
      cluster.run_for(3s);
    REQUIRE(cluster.node(added).status().serving.size() >= partitions / 3);
    return cluster.node(0).map()->revision - before;
  };
  CHECK(maps_of_join(2048, 150ms) <= maps_of_join(1024, 0ms) * 5 / 4);
}

TEST_CASE("a light load does not slow a join down") {
  const auto time_of_join = [](std::size_t clients) {
    Cluster cluster({.node = {.partitions = 256}});
    scenario::Workload workload(cluster, {0, 1, 2}, {.clients = clients, .pause_max = 40ms});
    workload.begin();
    cluster.run_for(2s);
    const Instant begun = cluster.timeline().now();
    REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 0));
    const Duration time = cluster.timeline().now() - begun;
    workload.finish();
    return time;
  };
  CHECK(time_of_join(4) < time_of_join(0) * 3 / 2);
}

TEST_CASE("the statistics tell each member's load and memory") {
  Cluster cluster{{.nodes = 3}};
  const auto total_usage = [&] {
    FetchedStatistics fetched(cluster, 1);
    REQUIRE(cluster.run_until([&] { return fetched.statistics != nullptr; }));
    NodeUsage total;
    for (const MemberStatistics& member : fetched.statistics->members) {
      total.operations_per_s += member.usage.operations_per_s;
      total.memory_bytes += member.usage.memory_bytes;
    }
    return total;
  };
  for (int i = 0; i < 400; ++i) {
    const Instant next = cluster.timeline().now() + std::chrono::milliseconds(10);
    cluster.table(0).put("key", std::string(100'000, 'v'));
    cluster.run_for(next - cluster.timeline().now());
  }
  CHECK(total_usage().operations_per_s >= 98);
  CHECK(total_usage().operations_per_s <= 102);
  CHECK(total_usage().memory_bytes >= 200'000);
  cluster.run_for(std::chrono::seconds(3));
  CHECK(total_usage().operations_per_s == 0);
}

TEST_CASE("a request for statistics is always answered") {
  Cluster cluster;
  put_all(cluster, 0, 100, "v");
  cluster.run_for(std::chrono::seconds(1));
  FetchedStatistics first(cluster, 1);
  FetchedStatistics second(cluster, 1);
  SUBCASE("by the leader, once for simultaneous requests") {
    cluster.run_for(std::chrono::milliseconds(50));
    REQUIRE(first.statistics);
    CHECK(second.statistics == first.statistics);
    std::uint64_t entries = 0;
    for (const MemberStatistics& member : first.statistics->members)
      entries += member.statistics.entries;
    CHECK(entries == 100);
  }
  SUBCASE("with an error if the leader is silent") {
    cluster.crash(0, MemoryNetwork::Crash::machine);
    cluster.run_for(std::chrono::milliseconds(600));
    CHECK(second.error == Errc::unreachable);
  }
  SUBCASE("with an error if the node stops") {
    cluster.stop(1);
    CHECK(second.error == Errc::stopped);
  }
}

TEST_CASE("after a failover the entries of the dead member are not counted twice") {
  Cluster cluster;
  put_all(cluster, 0, 100, "v");
  cluster.run_for(std::chrono::seconds(1));
  cluster.crash(2);
  cluster.run_for(std::chrono::seconds(4));
  const NodeStatus status = cluster.node(1).status();
  CHECK(status.statistics.entries + status.entries_elsewhere == 100);
}

TEST_CASE("nodes behind a name with many addresses found one cluster, and then greet only a sample") {
  constexpr std::size_t kNodes = 40;
  Cluster cluster({.nodes = 0, .node = {.join = "table:9876", .expect = kNodes, .partitions = 64}});
  start_behind_one_name(cluster, kNodes);

  std::set<std::pair<Address, Address>> pairs;
  cluster.network().set_filter([&](const Address& from, const Address& to, Lane, Frame) {
    pairs.emplace(from, to);
    return true;
  });
  cluster.run_for(std::chrono::seconds(11));
  cluster.network().set_filter({});
  CHECK(pairs.size() < kNodes * kNodes * 3 / 4);
}

TEST_CASE("a survivor of a large cluster in memory reports the new cluster, and does not recover beside it") {
  constexpr std::size_t kNodes = 24;
  Cluster cluster({.nodes = 0, .node = {.join = "table:9876", .expect = kNodes - 1, .partitions = 64}});
  start_behind_one_name(cluster, kNodes);
  for (std::size_t i = 1; i < kNodes; ++i) {
    cluster.network().cut(cluster.address(0), cluster.address(i));
    cluster.crash(i);
    cluster.restart(i);
  }
  REQUIRE(cluster.run_until([&] { return cluster.node(1).is_ready(); }, std::chrono::seconds(20)));
  cluster.network().heal();
  cluster.network().cut(cluster.address(0), cluster.address(1));
  cluster.run_for(std::chrono::seconds(5));
  cluster.network().heal();
  cluster.run_for(std::chrono::seconds(10));
  const NodeStatus survivor = cluster.node(0).status();
  CHECK(survivor.map->former.empty());
  CHECK(survivor.outage.find(to_string(cluster.node(1).map()->cluster)) != std::string::npos);
}

TEST_CASE("without a majority, the durable members of a large cluster do not all ask each other") {
  constexpr std::size_t kNodes = 100;
  Cluster cluster({.nodes = 0, .node = {.join = "table:9876", .expect = kNodes, .partitions = 16}, .durable = true});
  start_behind_one_name(cluster, kNodes);
  const ClusterMapPtr map = cluster.node(0).map();
  std::vector<std::size_t> voters;
  std::vector<std::size_t> others;
  for (std::size_t i = 0; i < kNodes; ++i)
    (map->is_voter(cluster.node(i).id()) ? voters : others).push_back(i);
  for (std::size_t i = 0; i < kNodes; ++i)
    cluster.crash(i);
  for (const std::size_t i : others)
    cluster.restart(i);
  cluster.run_for(std::chrono::seconds(4));
  std::size_t messages = 0;
  cluster.network().set_filter([&](const Address&, const Address&, Lane, Frame) { return ++messages > 0; });
  cluster.run_for(std::chrono::seconds(1));
  cluster.network().set_filter({});
  CHECK(messages < 4 * kNodes * kNodes);  // to ask everybody four times takes twice as many
  for (const std::size_t i : voters)
    cluster.restart(i);
  CHECK(cluster.run_until([&] { return cluster.node(others.back()).is_ready(); }, std::chrono::seconds(10)));
}

}  // namespace dht::testing
