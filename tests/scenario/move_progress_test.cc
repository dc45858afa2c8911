// The leader's estimate of a move, compared with what the move then takes.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing::move_progress {
namespace {

using namespace std::chrono_literals;

std::optional<MoveProgress> fetch_move(Cluster& cluster, std::size_t node) {
  ClusterStatisticsPtr statistics;
  cluster.node(node).fetch_statistics(
      [&](std::error_code, const ClusterStatisticsPtr& result) { statistics = result; });
  REQUIRE(cluster.run_until([&] { return statistics != nullptr; }, 1s));
  return statistics->move;
}

void check_estimate(Cluster& cluster, std::size_t node) {
  cluster.run_for(12s);
  const MoveProgress move = fetch_move(cluster, node).value_or(MoveProgress{});
  REQUIRE(move.remaining_s);
  int seconds = 0;
  for (; seconds < 300 && cluster.node(node).status().healthy != cluster.node(node).map()->partitions.size(); ++seconds)
    cluster.run_for(1s);
  CHECK(static_cast<double>(move.remaining_s.value_or(0)) == doctest::Approx(seconds).epsilon(0.25));
  cluster.run_for(1s);
  CHECK_FALSE(fetch_move(cluster, node));
}

TEST_CASE("the remaining time of a join is right for tiny entries") {
  Cluster cluster{{.nodes = 1, .node = {.partitions = 128, .move_bytes_per_s = 3000}}};
  put_all(cluster, 0, 4000, "");
  cluster.join(cluster.add_node(), 0);
  check_estimate(cluster, 1);
}

TEST_CASE("the remaining time of a leave is right for a skewed table") {
  Cluster cluster{{.nodes = 2, .node = {.partitions = 16, .replicas = 1, .move_bytes_per_s = 100'000}}};
  put_all(cluster, 0, 500, std::string(1000, 'v'));
  const PartitionId large = cluster.node(1).status().serving.back();
  for (int i = 0; i < 6000; ++i) {
    const std::string key = "large" + std::to_string(i);
    if (HashSlotPartitioner().partition_of(key, 16) == large) cluster.table(0).put(key, std::string(10'000, 'v'));
  }
  cluster.leave(1);
  check_estimate(cluster, 0);
}

TEST_CASE("a new leader estimates the repair after the crash of the former one") {
  Cluster cluster{{.nodes = 3, .node = {.partitions = 128, .replicas = 2, .move_bytes_per_s = 20'000}}};
  put_all(cluster, 0, 2500, std::string(1000, 'v'));
  cluster.crash(0);
  check_estimate(cluster, 1);
}

TEST_CASE("the move of an empty table has no estimate") {
  Cluster cluster{{.nodes = 1, .storage_delay = 100ms}};
  const PendingStatus join = cluster.join(cluster.add_node(), 0);
  for (int step = 0; step < 1000 && !join.is_done(); ++step) {
    CHECK_FALSE(fetch_move(cluster, 0));
    cluster.run_for(50ms);
  }
  CHECK(join.is_done());
}

}  // namespace
}  // namespace dht::testing::move_progress
