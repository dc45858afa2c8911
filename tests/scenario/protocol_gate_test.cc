// The least protocol version of a cluster: what raises it, and what holds it down.
#include <chrono>
#include <cstddef>
#include <string>
#include <system_error>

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

/// Returns why a watch is refused, or nothing.
std::string refusal_of_watch(dht::Table& table) {
  dht::Watch watch{table, {.prefix = "config/"}};
  std::error_code error;
  watch.next(error);
  CHECK((!error || error == dht::Errc::incompatible));
  return watch.explain();
}

/// A cluster that has begun with the oldest protocol version, and whose members now allow a newer one.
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

TEST_CASE("a new cluster begins with the newest protocol version, unless it shall keep the oldest") {
  for (const char* const seeds : {"", "node0:9876"}) {
    for (const bool keeps : {false, true}) {
      Cluster cluster{{.nodes = 1, .node = {.join = seeds, .expect = *seeds != 0 ? 1U : 0U, .keep_protocol = keeps}}};
      REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready(); }, 1min));
      CHECK(least_protocol(cluster, 0) == (keeps ? dht::kBaseProtocol : dht::kFirstProtocol));
    }
  }
}

TEST_CASE("the first watch raises the protocol version, and a restart of all members keeps it") {
  UpgradedCluster upgraded;
  Cluster& cluster = upgraded.cluster;
  fill(cluster, 0, "key", 20);
  cluster.run_for(10s);
  CHECK(least_protocol(cluster, 0) == dht::kBaseProtocol);
  CHECK(refusal_of_watch(cluster.add_client()).empty());
  cluster.run_for(1s);
  for (std::size_t node = 0; node < cluster.size(); ++node)
    cluster.crash(node);
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    cluster.restart(node);
    CHECK(least_protocol(cluster, node) == dht::kWatchProtocol);
  }
}

TEST_CASE("a member with keep_protocol, or one that is down, holds the version down and is named") {
  bool keeps = true;
  dht::testing::ClusterOptions options = dht::testing::durable(3);
  options.on_new_process = [&](const dht::testing::NewProcess& process) {
    process.options.keep_protocol = keeps && process.node == 0;
    return nullptr;
  };
  Cluster cluster{std::move(options)};
  CHECK(refusal_of_watch(cluster.table(1)).ends_with("without --keep-protocol: node0."));
  cluster.crash(0);
  cluster.run_for(5s);
  CHECK(refusal_of_watch(cluster.table(1)).ends_with("which are down: node0."));
  CHECK(least_protocol(cluster, 1) == dht::kBaseProtocol);
  keeps = false;
  cluster.restart(0);
  cluster.run_for(30s);
  CHECK(refusal_of_watch(cluster.table(1)).empty());
}

TEST_CASE("a node that leaves keeps the protocol version") {
  UpgradedCluster upgraded;
  Cluster& cluster = upgraded.cluster;
  REQUIRE(refusal_of_watch(cluster.table(1)).empty());
  cluster.leave(2);
  REQUIRE(cluster.run_until([&] { return cluster.node(2).has_left(); }, 30s));
  CHECK(least_protocol(cluster, 2) == dht::kWatchProtocol);
}

TEST_CASE("a watcher that may only read does not raise the protocol version") {
  UpgradedCluster upgraded;
  Cluster& cluster = upgraded.cluster;
  std::error_code error;
  cluster.table(1).read_changes({.may_raise_protocol = false},
                                [&](std::error_code failure, const dht::ChangePage&) { error = failure; });
  cluster.run_for(5s);
  CHECK(error == dht::Errc::incompatible);
  CHECK(least_protocol(cluster, 1) == dht::kBaseProtocol);
}

}  // namespace
}  // namespace scenario::protocol_gate
