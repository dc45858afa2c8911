// A node joins by itself while clients write to its table. Such a join neither carries an entry nor drops a write.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "wire/control.h"
#include "wire/message_type.h"

namespace dht::testing::automatic_join {
namespace {

using namespace std::chrono_literals;
using scenario::read;

ClusterOptions with_seeds(std::uint32_t nodes) {
  ClusterOptions options{.nodes = 0, .node = {.expect = nodes, .partitions = 8}};
  for (std::uint32_t node = 0; node < nodes; ++node)
    options.node.join += fmt::format("node{}:9876,", node);
  return options;
}

bool is_call(wire::CallKind kind, Lane lane, Frame frame) {
  if (lane != Lane::control || frame.type != static_cast<std::uint16_t>(wire::MessageType::call)) return false;
  const std::optional<wire::Call> call = wire::decode_call(frame.payload);
  return call && call->kind == kind;
}

/// Node 0 is a used cluster with the entry "lock". The other nodes are an unused cluster, whose first request to join
/// has just reached node 0.
struct UnusedClusterJoins {
  explicit UnusedClusterJoins(std::uint32_t nodes) : cluster(with_seeds(nodes)) {
    while (cluster.size() < nodes)
      cluster.add_node();
    for (std::size_t node = 1; node < nodes; ++node)
      cluster.network().cut(cluster.address(0), cluster.address(node));
    cluster.recover(0);
    cluster.recover(1);
    cluster.run_for(10s);
    REQUIRE(cluster.node(1).map()->nodes.size() == nodes - 1);
    unused_table = cluster.node(1).map()->table();
    cluster.table(0).put("lock", "first");

    cluster.network().heal();
    joiner = await_call(wire::CallKind::join);
  }

  /// Runs until a call of this kind from node 1 or 2 arrives, and returns its sender.
  std::size_t await_call(wire::CallKind kind) {
    std::size_t sender = 0;
    cluster.network().set_filter([&](const Address& from, const Address&, Lane lane, Frame frame) {
      if (sender == 0 && is_call(kind, lane, frame)) sender = from == cluster.address(1) ? 1 : 2;
      return true;
    });
    REQUIRE(cluster.run_until([&] { return sender != 0; }, 1min));
    cluster.network().set_filter({});
    return sender;
  }

  bool is_in_unused_table(std::size_t node) { return cluster.node(node).map()->table() == unused_table; }

  std::uint64_t entries_of_unused_table() {
    std::uint64_t entries = 0;
    for (std::size_t node = 1; node < cluster.size(); ++node) {
      if (is_in_unused_table(node)) entries += cluster.node(node).status().statistics.entries;
    }
    return entries;
  }

  Cluster cluster;
  ClusterId unused_table;
  std::size_t joiner = 0;
};

TEST_CASE("a write during an automatic join either stops the join, or waits and goes to the cluster") {
  int stopped = 0;
  int waited = 0;
  for (auto delay = 0us; delay < 6ms; delay += 500us) {
    for (const bool is_erased : {false, true}) {
      CAPTURE(delay.count());
      CAPTURE(is_erased);
      UnusedClusterJoins nodes(2);
      Cluster& cluster = nodes.cluster;
      cluster.run_for(delay);
      const bool is_private = !cluster.table(1).put("lock", "second").existed;
      if (is_private && is_erased) cluster.table(1).erase("lock");
      cluster.run_for(5s);
      ++(is_private ? stopped : waited);
      CHECK(nodes.is_in_unused_table(1) == is_private);
      CHECK(cluster.node(0).map()->nodes.size() == (is_private ? 1 : 2));
      CHECK(read(cluster, 0, "lock") == (is_private ? "first" : "second"));
      CHECK(nodes.entries_of_unused_table() == (is_private && !is_erased ? 1 : 0));
    }
  }
  CHECK(stopped > 0);
  CHECK(waited > 0);
}

TEST_CASE("a write stays in a cluster whose members are leaving it for an automatic join") {
  int private_writes = 0;
  for (auto delay = 0ms; delay < 24ms; delay += 3ms) {
    CAPTURE(delay.count());
    UnusedClusterJoins nodes(3);
    Cluster& cluster = nodes.cluster;
    const std::size_t other_member = 3 - nodes.joiner;
    cluster.run_for(delay);
    std::error_code error;
    const bool is_private = nodes.is_in_unused_table(other_member);
    cluster.table(other_member).put("new", "value", error);
    if (error || !is_private) continue;
    ++private_writes;
    cluster.run_for(10s);
    CHECK(nodes.entries_of_unused_table() == 1);
    CHECK(read(cluster, 0, "new") == "nothing");
  }
  CHECK(private_writes > 0);
}

TEST_CASE("a member refuses its clients from before it leaves its unused cluster, until it has joined") {
  UnusedClusterJoins nodes(3);
  Cluster& cluster = nodes.cluster;
  const std::size_t joiner = nodes.await_call(wire::CallKind::leave);
  REQUIRE(nodes.is_in_unused_table(joiner));
  std::error_code error;
  cluster.table(joiner).put("lock", "second", error);
  CHECK(error == Errc::no_cluster);
  REQUIRE(cluster.run_until([&] { return cluster.node(0).map()->nodes.size() == 3; }, 1min));
  cluster.run_for(5s);
  CHECK(read(cluster, joiner, "lock") == "first");
}

TEST_CASE("a node that has left joins by itself only if it has written no entry") {
  for (const bool has_written : {false, true}) {
    CAPTURE(has_written);
    ClusterOptions options = with_seeds(3);
    options.durable = true;
    options.node.refuse_after_leave = false;
    Cluster cluster(std::move(options));
    while (cluster.size() < 3)
      cluster.add_node();
    cluster.run_for(10s);
    scenario::fill(cluster, 0, "key", 20);
    REQUIRE_FALSE(cluster.leave_and_wait(2));
    if (has_written) cluster.table(2).put("private", "value");
    const std::uint64_t entries = cluster.node(2).status().statistics.entries;
    REQUIRE(entries > 1);

    cluster.stop(2);
    cluster.restart(2);
    cluster.run_for(10s);
    CHECK(cluster.node(2).map()->nodes.size() == (has_written ? 1 : 3));
    CHECK(read(cluster, 0, "private") == "nothing");
    if (has_written) CHECK(cluster.node(2).status().statistics.entries == entries);
  }
}

}  // namespace
}  // namespace dht::testing::automatic_join
