// The least protocol version of a cluster: what raises it, and what holds it down.
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/watch.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace scenario::protocol_gate {
namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;

unsigned least_protocol(Cluster& cluster, std::size_t node) { return cluster.node(node).status().map->least_protocol; }

dht::Status raise_protocol(Cluster& cluster, std::size_t node) {
  std::optional<dht::Status> status;
  cluster.node(node).raise_protocol([&](dht::Status given) { status = std::move(given); });
  REQUIRE(cluster.run_until([&] { return status.has_value(); }, 1min));
  return *status;
}

/// A cluster that has begun with the version of release 0.8.0, and whose members now allow the newest one.
struct UpgradedCluster {
  UpgradedCluster() : cluster(options()) {
    keeps = false;
    cluster.stop(0);
    cluster.restart(0);
    cluster.run_for(30s);
  }
  dht::testing::ClusterOptions options() {
    dht::testing::ClusterOptions result = dht::testing::durable(3);
    result.on_new_process = [this](const dht::testing::NewProcess& process) {
      process.options.keep_protocol = keeps && process.node == 0;
      return nullptr;
    };
    return result;
  }

  bool keeps = true;
  Cluster cluster;
};

TEST_CASE("a new cluster begins with the newest protocol version, unless its founder keeps the older one") {
  for (const char* const seeds : {"", "node0:9876"}) {
    for (const bool keeps : {false, true}) {
      Cluster cluster{{.nodes = 1, .node = {.join = seeds, .expect = *seeds != 0 ? 1U : 0U, .keep_protocol = keeps}}};
      REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready(); }, 1min));
      CHECK(least_protocol(cluster, 0) == (keeps ? dht::kTransactionsProtocol : dht::kNewestProtocol));
    }
  }
}

TEST_CASE("each founder of a bootstrapping cluster can keep the older protocol version") {
  for (const std::size_t keeper : {0U, 1U, 2U, 3U}) {
    const auto set_option = [keeper](const dht::testing::NewProcess& process) {
      process.options.keep_protocol = process.node == keeper;
      return nullptr;
    };
    Cluster cluster{{.nodes = 0, .node = {.join = "node0:9876,node1:9876,node2:9876"}, .on_new_process = set_option}};
    while (cluster.size() < 3)
      cluster.add_node();
    REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready(); }, 1min));
    CHECK(least_protocol(cluster, 0) == (keeper < cluster.size() ? dht::kTransactionsProtocol : dht::kNewestProtocol));
  }
}

TEST_CASE("a watch and a change of the copies raise nothing, but a request does, and a restart keeps the version") {
  UpgradedCluster upgraded;
  Cluster& cluster = upgraded.cluster;
  dht::Watch watch{cluster.add_client(), {.prefix = "config/"}};
  CHECK_NOTHROW(watch.next());
  cluster.node(1).set_copies({3, 2}, [](const dht::Status& status) { CHECK_FALSE(status); });
  cluster.run_for(10s);
  CHECK(cluster.node(1).map()->copies.minimum == 2);
  CHECK(least_protocol(cluster, 0) == dht::kTransactionsProtocol);

  CHECK_FALSE(raise_protocol(cluster, 2));
  cluster.run_for(1s);
  CHECK_FALSE(cluster.node(2).status().protocol_raise_in);
  for (std::size_t node = 0; node < cluster.size(); ++node)
    cluster.crash(node);
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    cluster.restart(node);
    CHECK(least_protocol(cluster, node) == dht::kNewestProtocol);
  }
}

TEST_CASE("the raise lifts the limit of steps at every running member") {
  UpgradedCluster upgraded;
  Cluster& cluster = upgraded.cluster;
  const std::vector steps(dht::kMaxTransactionSteps + 1, dht::TransactionStep::add("counter", 1));
  const auto error_at = [&](std::size_t node) {
    std::error_code error;
    cluster.table(node).transact(steps, error);
    return error;
  };
  for (std::size_t node = 0; node < cluster.size(); ++node)
    CHECK(error_at(node) == dht::Errc::too_large);
  REQUIRE_FALSE(raise_protocol(cluster, 2));
  cluster.run_for(1s);
  for (std::size_t node = 0; node < cluster.size(); ++node)
    CHECK_FALSE(error_at(node));
  CHECK(read(cluster, 0, "counter") == std::to_string(cluster.size() * steps.size()));
}

TEST_CASE("the members of a transaction get events of their own, with names, only after the raise") {
  UpgradedCluster upgraded;
  Cluster& cluster = upgraded.cluster;
  std::vector steps(2, dht::TransactionStep::add("counter", 1));
  steps[1].member = 1;
  dht::Watch watch{cluster.table(1), {.prefix = "counter"}};
  const auto next_put = [&watch] {
    for (;;) {
      if (dht::WatchEvent event = watch.next(); event.kind == dht::WatchEvent::Kind::put) return event;
    }
  };
  REQUIRE((watch.next().kind == dht::WatchEvent::Kind::synced));
  cluster.table(2).transact(steps);
  const dht::WatchEvent merged = next_put();
  CHECK(merged.entry.value == "2");
  CHECK(merged.events.empty());
  REQUIRE_FALSE(raise_protocol(cluster, 2));
  cluster.run_for(1s);
  cluster.table(2).transact(steps);
  CHECK(next_put().entry.value == "3");
  CHECK(next_put().events.size() == 1);
}

TEST_CASE("a member with keep_protocol, or one that is down, holds the version down and is named") {
  UpgradedCluster upgraded;
  Cluster& cluster = upgraded.cluster;
  upgraded.keeps = true;
  cluster.stop(0);
  cluster.restart(0);
  cluster.run_for(30s);
  CHECK_FALSE(cluster.node(1).status().protocol_raise_in);
  CHECK(raise_protocol(cluster, 1).message.ends_with("without --keep-protocol: node0."));
  cluster.crash(0);
  cluster.run_for(5s);
  CHECK(raise_protocol(cluster, 1).message.ends_with("which are down: node0."));
  CHECK(least_protocol(cluster, 1) == dht::kTransactionsProtocol);
}

TEST_CASE("a member that has just crashed holds the version down, although its lease has not ended") {
  for (const std::size_t victim : {0U, 1U, 2U}) {
    UpgradedCluster upgraded;
    Cluster& cluster = upgraded.cluster;
    const std::size_t other = (victim + 1) % cluster.size();
    cluster.crash(victim);
    CHECK(raise_protocol(cluster, other));
    cluster.run_for(10s);
    CHECK(least_protocol(cluster, other) == dht::kTransactionsProtocol);
  }
}

TEST_CASE("the time until the raise goes on across a change of the leader") {
  UpgradedCluster upgraded;
  Cluster& cluster = upgraded.cluster;
  cluster.run_for(2min);
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    cluster.crash(node);
    cluster.run_for(5s);
    cluster.restart(node);
    cluster.run_for(15s);
  }
  const dht::Duration left = cluster.node(0).status().protocol_raise_in.value_or(0s);
  CHECK(left < 24h - 3min);
  CHECK(left > 24h - 4min);
}

TEST_CASE("a member drops the time until the raise with the map that raises the version") {
  UpgradedCluster upgraded;
  Cluster& cluster = upgraded.cluster;
  REQUIRE(cluster.node(2).status().protocol_raise_in);
  cluster.node(0).raise_protocol([](const dht::Status&) {});
  REQUIRE(cluster.run_until([&] { return least_protocol(cluster, 2) > dht::kTransactionsProtocol; }, 1min));
  CHECK_FALSE(cluster.node(2).status().protocol_raise_in);
}

TEST_CASE("a node that has left an upgraded cluster does not count towards a raise of its own") {
  UpgradedCluster upgraded;
  Cluster& cluster = upgraded.cluster;
  REQUIRE(cluster.node(2).status().protocol_raise_in);
  cluster.leave(2);
  REQUIRE(cluster.run_until([&] { return cluster.node(2).has_left(); }, 30s));
  cluster.run_for(10s);
  CHECK_FALSE(cluster.node(2).status().protocol_raise_in);
  const dht::Status refusal = raise_protocol(cluster, 2);
  CHECK(refusal.code == dht::Errc::incompatible);
  CHECK(refusal.message.starts_with("Nothing was changed: this node has left its cluster."));
  CHECK(least_protocol(cluster, 2) == dht::kTransactionsProtocol);
}

TEST_CASE("a node that looks for its cluster does not raise its own protocol version") {
  Cluster cluster{{.nodes = 1, .node = {.join = "node0:9876,node1:9876,node2:9876", .partitions = 1}}};
  cluster.run_for(25h);
  REQUIRE_FALSE(cluster.node(0).has_cluster());
  CHECK(raise_protocol(cluster, 0).code == dht::Errc::no_cluster);
  CHECK(cluster.node(0).map()->least_protocol == dht::kTransactionsProtocol);
}

TEST_CASE("a node that leaves keeps the protocol version") {
  UpgradedCluster upgraded;
  Cluster& cluster = upgraded.cluster;
  REQUIRE_FALSE(raise_protocol(cluster, 1));
  cluster.leave(2);
  REQUIRE(cluster.run_until([&] { return cluster.node(2).has_left(); }, 30s));
  CHECK(least_protocol(cluster, 2) == dht::kNewestProtocol);
}

}  // namespace
}  // namespace scenario::protocol_gate
