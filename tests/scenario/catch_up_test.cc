// What an absence and an orderly stop cost, in a cluster with more partitions than may move at a time.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "../seeds.h"
#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing {
namespace {

using namespace std::chrono_literals;

std::uint64_t copied_by_all(Cluster& cluster) {
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < cluster.size(); ++i)
    bytes += cluster.is_running(i) ? cluster.node(i).metrics().copied_bytes.load() : 0;
  return bytes;
}

bool has_its_share(Cluster& cluster, std::size_t node) {
  const NodeStatus status = cluster.node(node).status();
  return is_whole(cluster) && status.serving.size() >= status.map->partitions.size() / cluster.size();
}

TEST_CASE("a member that returns is sent what it missed, however long its copies wait for their turn") {
  constexpr int kKeys = 3000;
  constexpr int kMissed = 300;
  const std::string old_value(1000, 'o');
  const std::string new_value(1000, 'n');
  ClusterOptions options = with_two_copies(durable(3));
  options.node.lease = 200ms;
  options.node.max_moves_per_node = 1;
  options.node.move_bytes_per_s = 50'000;
  Cluster cluster(std::move(options));
  put_all(cluster, 0, kKeys, old_value);
  stop_in_order(cluster, 2);
  put_all(cluster, 0, kMissed, new_value);
  for (int i = kKeys - 100; i < kKeys; ++i)
    cluster.table(0).erase("key" + std::to_string(i));

  const std::uint64_t before = copied_by_all(cluster);
  const Instant returned = cluster.timeline().now();
  cluster.restart(2);
  REQUIRE(cluster.run_until([&] { return has_its_share(cluster, 2); }, 10min));
  CHECK(cluster.timeline().now() - returned > 5 * 200ms);
  const std::uint64_t sent = copied_by_all(cluster) - before;
  CHECK(sent > kMissed * new_value.size() / 2);  // the member holds two thirds of the partitions
  CHECK(sent < kMissed * new_value.size());

  // Each of the other members goes down in turn, so that every copy of the returned member is read.
  for (const std::size_t other : {0U, 1U}) {
    stop_in_order(cluster, other);
    CHECK(found(cluster, 2, kMissed, new_value) == kMissed);
    CHECK(found(cluster, 2, kKeys, old_value) == kKeys - kMissed - 100);
    cluster.restart(other);
    REQUIRE(cluster.run_until([&] { return has_its_share(cluster, other); }, 10min));
  }
}

TEST_CASE("no partition is copied in whole if a return is disturbed by a broken connection or a short pause") {
  constexpr int kKeys = 128;
  const std::string value(1000, 'v');
  for (std::uint64_t seed = 1; seed <= seeds(120); ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    ClusterOptions options = durable(3, seed);
    options.node.lease = 3s;
    Cluster cluster(std::move(options));
    put_all(cluster, 0, kKeys, value);
    const std::size_t other = random() % 2;
    const NodeId id = cluster.node(2).status().id;
    const auto record = [&] { return *cluster.node(0).status().map->find(id); };
    cluster.crash(2);
    const std::uint64_t before = copied_by_all(cluster);
    REQUIRE(cluster.run_until([&] { return record().state == NodeState::down; }));
    cluster.run_for(random() % 100 * 1ms);
    cluster.restart(2);
    if (seed % 2 == 0) {
      cluster.pause(1);
      cluster.run_for(random() % 700 * 1ms);
      cluster.resume(1);
    } else {
      REQUIRE(cluster.run_until([&] { return cluster.node(0).status().moving > 0; }));
      cluster.run_for(random() % 10 * 1ms);
      cluster.network().break_connections(cluster.address(other), cluster.address(2));
    }
    REQUIRE(cluster.run_until([&] { return has_its_share(cluster, 2); }, 10min));
    CHECK(copied_by_all(cluster) - before < value.size());
  }
}

TEST_CASE("a member that returns is sent what it missed, also across a change of leader and a second stall") {
  constexpr int kKeys = 3000;
  constexpr int kMissed = 150;
  const std::string value(200, 'n');
  for (std::uint64_t seed = 1; seed <= seeds(12); ++seed) {
    CAPTURE(seed);
    ClusterOptions options = durable(5, seed);
    options.node.move_bytes_per_s = 2000;
    options.node.return_patience = 5min;
    Cluster cluster(std::move(options));
    put_all(cluster, 0, kKeys, std::string(200, 'o'));
    const std::size_t leader = scenario::leader_of(cluster, 0);
    const std::size_t absent = (leader + 1) % 5;
    const NodeId id = cluster.node(absent).id();
    const auto stall = [&](std::size_t node, Duration time) {
      cluster.pause(node);
      cluster.run_for(time);
      cluster.resume(node);
    };
    stop_in_order(cluster, absent);
    put_all(cluster, leader, kMissed, value);
    const std::uint64_t before = copied_by_all(cluster);
    if (seed % 3 == 0) {
      stall(leader, 600ms);
      cluster.run_for(5s);
    }
    cluster.restart(absent);
    REQUIRE(cluster.run_until([&] { return cluster.node(leader).map()->find(id)->state == NodeState::active; }));
    if (seed % 3 == 1) stall(leader, 600ms);
    REQUIRE(cluster.run_until([&] { return cluster.node(leader).status().moving > 0; }));
    cluster.run_for(seed * 20ms);
    stall(absent, 2s);
    CHECK((seed % 3 == 2) == (scenario::leader_of(cluster, absent) == leader));
    REQUIRE(cluster.run_until([&] { return has_its_share(cluster, absent); }, 1h));
    CHECK(copied_by_all(cluster) - before < 3 * kMissed * value.size() * 2 / 5);  // it holds 2/5 of the partitions
    CHECK(found(cluster, absent, kMissed, value) == kMissed);
  }
}

TEST_CASE("the repair does not wait for a member that returns and leaves at once") {
  ClusterOptions options = durable(5);
  options.node.return_patience = 10min;
  Cluster cluster(std::move(options));
  cluster.crash(4);
  cluster.run_for(5s);
  put_all(cluster, 0, 20, "missed");
  const Instant returned = cluster.timeline().now();
  cluster.restart(4);
  REQUIRE_FALSE(cluster.leave_and_wait(4));
  REQUIRE(cluster.run_until([&] { return cluster.node(0).status().under_replicated == 0; }));
  CHECK(cluster.timeline().now() - returned < 10s);
}

TEST_CASE("the private copy of a node that leaves keeps the rate, too") {
  ClusterOptions options = with_serving_leavers(durable(2));
  options.node.move_bytes_per_s = 100'000;
  Cluster cluster(std::move(options));
  put_all(cluster, 0, 2000, std::string(1000, 'v'));
  const Instant begun = cluster.timeline().now();
  REQUIRE_FALSE(cluster.leave_and_wait(1));  // the other member has all copies already
  const std::uint64_t kept = cluster.node(1).status().statistics.bytes;
  CHECK(kept > 900'000);
  CHECK(cluster.timeline().now() - begun > 8s);
}

TEST_CASE("a stop does not wait for the pauses of a private copy") {
  ClusterOptions options = with_serving_leavers(durable(2));
  options.node.move_bytes_per_s = 100'000;
  Cluster cluster(std::move(options));
  put_all(cluster, 0, 2000, std::string(1000, 'v'));
  const PendingStatus leave = cluster.leave(1);
  cluster.run_for(3s);
  REQUIRE_FALSE(leave.is_done());
  CHECK(cluster.node(1).status().outage.starts_with("This node is no longer a member"));
  cluster.node(1).step_aside([](const Status&) {});
  REQUIRE(cluster.run_until([&] { return leave.is_done(); }, 2s));
  CHECK(cluster.node(1).status().statistics.bytes > 900'000);
}

TEST_CASE("a join keeps the rate that the nodes were given") {
  ClusterOptions options = durable(1);
  options.node.move_bytes_per_s = 100'000;
  Cluster cluster(std::move(options));
  put_all(cluster, 0, 2000, std::string(1000, 'v'));
  const Instant begun = cluster.timeline().now();
  REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 0));
  const Duration time = cluster.timeline().now() - begun;
  CHECK(time > 19s);
  CHECK(time < 25s);
}

TEST_CASE("copies go on if their receiver is replaced while most of them wait for their turn") {
  ClusterOptions options = durable(1);
  options.node.partitions = 128;
  options.node.move_bytes_per_s = 10'000;
  options.node.return_patience = 0s;
  Cluster cluster(std::move(options));
  // The pause after one of these values outlasts the replacement.
  put_all(cluster, 0, 20, std::string(100'000, 'v'));
  const std::size_t first = cluster.add_node();
  cluster.join(first, 0);
  REQUIRE(cluster.run_until([&] { return copied_by_all(cluster) > 0; }, 1min));
  cluster.crash(first);
  cluster.run_for(2s);
  const PendingStatus join = cluster.join(cluster.add_node(), 0);
  REQUIRE(cluster.run_until([&] { return join.is_done(); }, 5min));
  CHECK_FALSE(join.status());
  CHECK(is_whole(cluster));
}

TEST_CASE("a member sends a slow receiver little ahead, and even less while it has clients") {
  for (const int clients : {0, 8}) {
    CAPTURE(clients);
    ClusterOptions options = with_two_copies(durable(1));
    options.sync_delay = options.sync_delay_max = 50ms;
    Cluster cluster(std::move(options));
    put_all(cluster, 0, 500, std::string(40'000, 'v'));
    REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 0));
    const auto read_for_40_ms = [&] {
      for (int i = 0; i < clients; ++i)
        cluster.table(0).get("key" + std::to_string(i), [](std::error_code, const std::optional<Entry>&) {});
      cluster.run_for(40ms);
    };
    for (int i = 0; i < 75; ++i)
      read_for_40_ms();
    const std::atomic<std::uint64_t>& copied = cluster.node(0).metrics().copied_bytes;
    const PendingStatus join = cluster.join(cluster.add_node(), 0);
    std::uint64_t most_in_one_sync = 0;
    while (!join.is_done()) {
      const std::uint64_t before = copied;
      read_for_40_ms();
      most_in_one_sync = std::max(most_in_one_sync, copied - before);
    }
    CHECK(most_in_one_sync > (clients == 0 ? 2'000'000 : 100'000));
    CHECK(most_in_one_sync < (clients == 0 ? 4'500'000 : 500'000));
  }
}

TEST_CASE("with a long lease an orderly stop is quick, and no write waits for the stopped member") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    ClusterOptions options = durable(3, seed);
    options.node.lease = 60s;
    options.sync_delay = 100us;
    options.sync_delay_max = 30ms;
    Cluster cluster(std::move(options));
    put_all(cluster, 0, 60, "a");
    const std::size_t stopping = seed % 3;
    const std::size_t other = (stopping + 1) % 3;
    const PendingStatus aside = cluster.step_aside(stopping);
    REQUIRE(cluster.run_until([&] { return aside.is_done(); }, 5s));
    REQUIRE_FALSE(aside.status());
    cluster.run_for(100ms);  // the process answers its last clients
    cluster.stop(stopping);
    for (int i = 0; i < 60; ++i)
      REQUIRE_NOTHROW(cluster.table(other).put("key" + std::to_string(i), "b", {.deadline = 1s}));
  }
}

}  // namespace
}  // namespace dht::testing
