// A cluster with an empty table sees another cluster, or a node that has left, at its seed addresses.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <dht/testing/cluster.h>

#include "../seeds.h"
#include "support/cluster_checks.h"

namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;
using dht::testing::PendingStatus;

/// Nodes that all have each other as seed addresses.
struct SeededNodes {
  SeededNodes(std::uint32_t count, std::uint64_t seed, bool is_durable)
      : SeededNodes(count, {.nodes = 0, .seed = seed, .node = options(count), .durable = is_durable}) {}
  SeededNodes(std::uint32_t count, dht::testing::ClusterOptions chosen) : cluster(std::move(chosen)) {
    while (cluster.size() < count)
      cluster.add_node();
  }

  static dht::NodeOptions options(std::uint32_t count) {
    dht::NodeOptions node{.expect = count, .partitions = 8};
    for (std::uint32_t i = 0; i < count; ++i)
      node.join += fmt::format("node{}:9876,", i);
    return node;
  }

  /// Node 0 bootstraps a cluster of one, and the others bootstrap a second cluster. The two stay cut off.
  void bootstrap_apart() {
    for (std::size_t i = 1; i < cluster.size(); ++i)
      cluster.network().cut(cluster.address(0), cluster.address(i));
    cluster.recover(0);
    cluster.recover(1);
    cluster.run_for(10s);
    REQUIRE(tables() == 2);
  }

  void put_and_erase(std::size_t i) {
    cluster.table(i).put("lock", "held");
    cluster.table(i).erase("lock");
  }

  void restart(std::size_t i) {
    cluster.stop(i);
    cluster.restart(i);
  }

  dht::ClusterId table_of(std::size_t i) { return cluster.node(i).map()->table(); }
  std::size_t members_of(std::size_t i) { return cluster.node(i).map()->nodes.size(); }
  std::size_t tables() {
    std::set<dht::ClusterId> all;
    for (std::size_t i = 0; i < cluster.size(); ++i) {
      if (cluster.is_running(i)) all.insert(table_of(i));
    }
    return all.size();
  }

  Cluster cluster;
};

TEST_CASE("members whose table becomes empty do not follow a node that has left with a copy of it") {
  for (const bool is_durable : {false, true}) {
    CAPTURE(is_durable);
    dht::NodeOptions node = SeededNodes::options(3);
    node.refuse_after_leave = false;
    SeededNodes nodes(3, {.nodes = 0, .node = node, .durable = is_durable});
    nodes.cluster.run_for(5s);
    scenario::fill(nodes.cluster, 0, "k", 20);
    const dht::ClusterId home = nodes.table_of(0);
    REQUIRE_FALSE(nodes.cluster.leave_and_wait(2));
    for (int i = 0; i < 20; ++i)
      nodes.cluster.table(0).erase(fmt::format("k{}", i));
    nodes.cluster.run_for(40s);
    CHECK((nodes.table_of(0) == home && nodes.table_of(1) == home));
    CHECK(nodes.members_of(2) == 1);
    CHECK(nodes.cluster.node(0).status().other_cluster.find("serves an old copy") != std::string::npos);
  }
}

TEST_CASE("the last member of an unused cluster does not follow a node that has left, even after a restart") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(4); ++seed) {
    CAPTURE(seed);
    SeededNodes nodes(2, seed, true);
    nodes.cluster.run_for(5s);
    REQUIRE_FALSE(nodes.cluster.leave_and_wait(1));
    nodes.cluster.run_for(25s);
    CHECK(nodes.tables() == 2);
    nodes.restart(0);
    nodes.cluster.run_for(25s);
    CHECK(nodes.tables() == 2);
    CHECK(nodes.cluster.node(0).status().other_cluster.empty());

    nodes.restart(1);
    CHECK(nodes.cluster.run_until([&] { return nodes.tables() == 1; }, 25s));
  }
}

TEST_CASE("an unused cluster does not follow a former member into another cluster, but reports that cluster") {
  SeededNodes nodes(2, 1, false);
  nodes.cluster.run_for(5s);
  const std::size_t stranger = nodes.cluster.add_node({.partitions = 8});
  nodes.cluster.table(stranger).put("key", "value");
  REQUIRE_FALSE(nodes.cluster.join_and_wait(1, stranger));
  nodes.cluster.run_for(40s);
  CHECK(nodes.members_of(0) == 1);
  CHECK_FALSE(nodes.cluster.node(0).status().other_cluster.empty());
}

TEST_CASE("of two empty clusters the unused one joins the used one, and otherwise the smaller one the larger one") {
  for (const bool is_smaller_used : {false, true}) {
    CAPTURE(is_smaller_used);
    SeededNodes nodes(3, 1, false);
    nodes.bootstrap_apart();
    if (is_smaller_used) nodes.put_and_erase(0);
    const dht::ClusterId kept = nodes.table_of(is_smaller_used ? 0 : 1);
    nodes.cluster.network().heal();
    REQUIRE(nodes.cluster.run_until([&] { return nodes.tables() == 1; }, 60s));
    CHECK(nodes.table_of(0) == kept);
  }
}

TEST_CASE("a cluster stays unused if a node takes several heartbeats to store its join") {
  dht::testing::ClusterOptions options{.nodes = 0, .node = SeededNodes::options(3), .durable = true};
  options.sync_delay = options.sync_delay_max = 300ms;
  SeededNodes nodes(3, std::move(options));
  nodes.bootstrap_apart();
  nodes.cluster.run_for(10s);
  REQUIRE(nodes.members_of(1) == 2);
  nodes.cluster.table(0).put("key", "value");
  nodes.cluster.network().heal();
  CHECK(nodes.cluster.run_until([&] { return nodes.members_of(0) == 3; }, 90s));
}

TEST_CASE("an empty cluster stays, and reports the other one, unless all its members know that it is unused") {
  enum class Cause : std::uint8_t { used, restarted, member_is_down };
  for (const Cause cause : {Cause::used, Cause::restarted, Cause::member_is_down}) {
    CAPTURE(cause);
    SeededNodes nodes(4, 1, true);
    nodes.bootstrap_apart();
    nodes.cluster.table(0).put("key", "value");
    if (cause == Cause::used) nodes.put_and_erase(1);
    if (cause == Cause::restarted) nodes.restart(3);
    if (cause == Cause::member_is_down) nodes.cluster.stop(3);
    nodes.cluster.run_for(10s);
    nodes.cluster.network().heal();
    nodes.cluster.run_for(45s);
    CHECK(nodes.members_of(0) == 1);
    CHECK(nodes.cluster.node(1).status().other_cluster.starts_with("There are two clusters at"));
  }
}

TEST_CASE("a cluster stays used after all members that saw its entries have left") {
  SeededNodes nodes(3, 1, true);
  nodes.cluster.stop(2);
  nodes.bootstrap_apart();
  nodes.cluster.table(0).put("key", "value");
  nodes.put_and_erase(1);
  nodes.cluster.restart(2);
  REQUIRE(nodes.cluster.run_until([&] { return nodes.table_of(2) == nodes.table_of(1); }, 20s));
  nodes.cluster.run_for(5s);
  REQUIRE_FALSE(nodes.cluster.leave_and_wait(1));
  nodes.cluster.network().heal();
  nodes.cluster.run_for(30s);
  CHECK(nodes.tables() == 3);
}

TEST_CASE("a new node does not join a node that has left, even if it reaches no other") {
  SeededNodes nodes(3, 1, false);
  nodes.cluster.run_for(5s);
  REQUIRE_FALSE(nodes.cluster.leave_and_wait(2));
  const PendingStatus left = nodes.cluster.leave_for_good(1);
  REQUIRE(nodes.cluster.run_until([&] { return left.is_done(); }, 10s));
  nodes.cluster.network().cut(nodes.cluster.address(0), nodes.cluster.address(1));
  nodes.restart(1);
  nodes.cluster.run_for(20s);
  const auto search = nodes.cluster.node(1).status().search;
  CHECK((search && search->summary.find("node2:9876 (the node has left") != std::string::npos));
  nodes.cluster.network().heal();
  CHECK(nodes.cluster.run_until([&] { return nodes.table_of(1) == nodes.table_of(0); }, 20s));
}

}  // namespace
