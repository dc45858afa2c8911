// Two tables with entries meet: in a join, or because workers have formed two clusters.
#include <chrono>
#include <cstddef>
#include <string>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing::two_tables {
namespace {

using namespace std::chrono_literals;
using scenario::read;

Status await(Cluster& cluster, const PendingStatus& pending) {
  REQUIRE(cluster.run_until([&] { return pending.is_done(); }, 2min));
  return pending.status();
}

TEST_CASE("a join with another value for a key changes nothing, unless it is forced") {
  Cluster cluster;
  cluster.table(0).put("price", "real");
  const std::size_t joiner = cluster.add_node();
  cluster.run_for(1s);
  cluster.table(joiner).put("price", "trial");
  put_all(cluster, joiner, 100, "v");

  const Status refused = cluster.join_and_wait(joiner, 0);
  CHECK(refused.code == Errc::conflict);
  CHECK(refused.message.find("\"price\"") != std::string::npos);
  CHECK(read(cluster, 0, "price") == "real");
  CHECK(found(cluster, 0, 100, "v") == 0);
  CHECK(read(cluster, joiner, "price") == "trial");

  REQUIRE_FALSE(await(cluster, cluster.join(joiner, "node0:9876", JoinGoal::one_peer_by_force)));
  CHECK(read(cluster, 0, "price") == "trial");
  CHECK(found(cluster, 0, 100, "v") == 100);
}

TEST_CASE("equal values and disjoint keys merge, and the cluster's entry keeps its version") {
  Cluster cluster;
  const Version version = cluster.table(0).put("same", "value").version;
  const std::size_t joiner = cluster.add_node();
  cluster.run_for(1s);
  cluster.table(joiner).put("same", "value");
  cluster.table(joiner).put("own", "value");
  REQUIRE_FALSE(cluster.join_and_wait(joiner, 0));
  CHECK(cluster.table(joiner).get("same")->version == version);
  CHECK(read(cluster, 0, "own") == "value");
}

TEST_CASE("a write during a join replaces the node's own entry, but never the cluster's") {
  int refused = 0;
  for (auto delay = 0ms; delay < 40ms; delay += 1ms) {
    CAPTURE(delay.count());
    for (const std::string key : {"counter", "own"}) {
      Cluster cluster;
      cluster.table(0).put("counter", "1000");
      const std::size_t joiner = cluster.add_node();
      cluster.table(joiner).put("own", "1000");
      const PendingStatus join = cluster.join(joiner, 0);
      cluster.run_for(delay);
      const bool is_private = cluster.table(joiner).increment(key) == 1;
      const Status status = await(cluster, join);
      CHECK(status.code == (is_private ? Errc::conflict : std::error_code()));
      CHECK(read(cluster, 0, key) == (is_private ? "1000" : "1001"));
      refused += status.message.find("during the join") != std::string::npos ? 1 : 0;
    }
  }
  CHECK(refused > 0);
}

TEST_CASE("no node joins one that has left and refuses clients") {
  Cluster cluster;
  REQUIRE_FALSE(cluster.leave_and_wait(2));
  const std::size_t joiner = cluster.add_node();
  CHECK(cluster.join_and_wait(joiner, 2).code == Errc::conflict);
  CHECK_FALSE(cluster.node(2).is_ready());
  REQUIRE_FALSE(await(cluster, cluster.recover(2)));
  CHECK_FALSE(cluster.join_and_wait(joiner, 2));
}

TEST_CASE("what a leaver took along conflicts only if it has written it") {
  Cluster cluster{{.node = {.partitions = 64, .refuse_after_leave = false}}};
  put_all(cluster, 0, 100, "old");
  REQUIRE_FALSE(cluster.leave_and_wait(2));
  const std::vector<std::string> kept = scenario::listed_keys(cluster, 2);
  REQUIRE_FALSE(kept.empty());
  put_all(cluster, 0, 100, "new");
  SUBCASE("unwritten") { CHECK_FALSE(cluster.join_and_wait(2, 0)); }
  SUBCASE("written") {
    cluster.table(2).put(kept.front(), "private");
    CHECK(cluster.join_and_wait(2, 0).code == Errc::conflict);
  }
  CHECK(found(cluster, 0, 100, "new") == 100);
}

/// Nodes 0 and 1 form the first cluster. Nodes 2 to 4 form a larger one behind a cut, which then heals.
struct SplitWorkers {
  explicit SplitWorkers(bool is_durable)
      : cluster(
            {.nodes = 0,
             .node = {.join = "node0:9876,node1:9876,node2:9876,node3:9876,node4:9876", .expect = 5, .partitions = 16},
             .durable = is_durable}) {
    for (std::size_t node = 0; node < 5; ++node)
      cluster.add_node();
    for (const std::size_t smaller : {0U, 1U}) {
      for (const std::size_t larger : {2U, 3U, 4U})
        cluster.network().cut(cluster.address(smaller), cluster.address(larger));
    }
    found_cluster(0, "smaller", 2);
    found_cluster(2, "larger", 3);
    cluster.network().heal();
    cluster.run_for(1min);
  }

  void found_cluster(std::size_t first, const std::string& name, std::size_t size) {
    REQUIRE_FALSE(await(cluster, cluster.recover(first)));
    cluster.run_for(20s);
    REQUIRE(cluster.node(first).map()->nodes.size() == size);
    cluster.table(first).put("shared", name);
    cluster.table(first).put(name, "v");
  }

  void check_smaller_refuses() {
    for (const std::size_t smaller : {0U, 1U}) {
      std::error_code error;
      cluster.table(smaller).get("shared", error);
      CHECK(error == Errc::no_cluster);
      CHECK(cluster.node(smaller).status().outage.contains("All entries are kept"));
    }
  }

  Cluster cluster;
};

TEST_CASE("the smaller of two used clusters refuses clients, and merges only on request") {
  for (const bool is_durable : {false, true}) {
    CAPTURE(is_durable);
    SplitWorkers workers(is_durable);
    Cluster& cluster = workers.cluster;
    workers.check_smaller_refuses();
    CHECK(read(cluster, 3, "shared") == "larger");
    CHECK(read(cluster, 3, "smaller") == "nothing");
    CHECK(cluster.node(3).status().other_cluster.contains("two clusters"));
    for (const std::size_t smaller : {0U, 1U})
      REQUIRE_FALSE(await(cluster, cluster.join(smaller, "node3:9876", JoinGoal::one_peer_by_force)));
    cluster.run_for(30s);
    CHECK(scenario::trouble(cluster, {0, 1, 2, 3, 4}) == "");
    CHECK(read(cluster, 0, "smaller") == "v");
    CHECK(read(cluster, 1, "larger") == "v");
  }
}

TEST_CASE("a refusal outlasts a restart and the other cluster, and ends by a forced recovery") {
  SplitWorkers workers(/*is_durable=*/true);
  Cluster& cluster = workers.cluster;
  for (std::size_t node = 0; node < cluster.size(); ++node)
    cluster.stop(node);
  cluster.restart(0);
  cluster.restart(1);
  std::error_code error;
  cluster.table(0).get("shared", error);
  CHECK(error == Errc::no_cluster);
  cluster.run_for(1min);
  workers.check_smaller_refuses();
  for (const std::size_t smaller : {0U, 1U})
    REQUIRE_FALSE(await(cluster, cluster.recover(smaller)));
  CHECK(cluster.node(0).map()->former.empty());
  for (const std::size_t larger : {2U, 3U, 4U})
    cluster.restart(larger);
  cluster.run_for(1min);
  CHECK(read(cluster, 0, "shared") == "smaller");
  CHECK(read(cluster, 1, "shared") == "smaller");
}

TEST_CASE("the larger cluster does not stop for a refusing one when it shrinks") {
  SplitWorkers workers(/*is_durable=*/false);
  Cluster& cluster = workers.cluster;
  for (const std::size_t larger : {3U, 4U}) {
    REQUIRE_FALSE(await(cluster, cluster.leave_for_good(larger)));
    cluster.stop(larger);
  }
  cluster.run_for(1min);
  CHECK(read(cluster, 2, "shared") == "larger");
  workers.check_smaller_refuses();
}

TEST_CASE("no cluster refuses clients because a user has moved a seed into another cluster") {
  for (const std::size_t others : {1U, 4U}) {
    CAPTURE(others);
    Cluster cluster{{.nodes = 0, .node = {.partitions = 16}, .durable = true}};
    for (std::size_t node = 0; node < 4; ++node)
      cluster.add_node({.join = "node0:9876,node1:9876,node2:9876,node3:9876", .partitions = 16});
    cluster.run_for(10s);
    cluster.table(0).put("key", "first");
    cluster.table(cluster.add_node()).put("other", "second");
    for (std::size_t node = 1; node < others; ++node)
      REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 4));
    REQUIRE_FALSE(cluster.join_and_wait(3, 4));
    for (std::size_t node = 0; node < 4; ++node) {
      stop_in_order(cluster, node);
      cluster.restart(node);
      cluster.run_for(20s);
    }
    CHECK(read(cluster, 0, "key") == "first");
    CHECK(read(cluster, 3, "other") == "second");
  }
}

TEST_CASE("a lone node on disk that gets the seeds of a cluster joins only if its table was never used") {
  for (const bool is_used : {false, true}) {
    CAPTURE(is_used);
    std::string seeds;
    Cluster cluster{{.durable = true, .on_new_process = [&seeds](const NewProcess& process) {
                       process.options.join = seeds;
                       return nullptr;
                     }}};
    cluster.table(0).put("lock", "held");
    const std::size_t lone = cluster.add_node();
    cluster.run_for(1s);
    if (is_used) {
      cluster.table(lone).put("lock", "held");
      cluster.table(lone).erase("lock");
    }
    stop_in_order(cluster, lone);
    seeds = "node0:9876";
    cluster.restart(lone);
    cluster.run_for(30s);
    CHECK(cluster.node(lone).is_ready() == !is_used);
    CHECK(cluster.node(0).map()->nodes.size() == (is_used ? 3U : 4U));
  }
}

}  // namespace
}  // namespace dht::testing::two_tables
