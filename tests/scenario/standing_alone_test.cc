// Nodes that get a forget or a join while they are about to go on alone, in a new cluster of one.

#include <chrono>
#include <cstddef>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"

namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;
using dht::testing::PendingStatus;
using scenario::is_down;
using scenario::trouble;

/// Waits until the join has succeeded and both nodes form a sound cluster.
void check_joined(Cluster& cluster, const PendingStatus& joined, std::size_t joiner, std::size_t host) {
  REQUIRE(cluster.run_until([&] { return joined.is_done(); }, 1min));
  CHECK_FALSE(joined.status());
  REQUIRE(cluster.run_until([&] { return trouble(cluster, {joiner, host}).empty(); }, 10s));
}

}  // namespace

TEST_CASE("with refuse_after_leave a node that has left refuses clients, also after a restart, until it joins again") {
  Cluster cluster{{.nodes = 3, .node = {.partitions = 16, .refuse_after_leave = true}, .durable = true}};
  scenario::fill(cluster, 0, "k", 20);
  REQUIRE_FALSE(cluster.leave_and_wait(2));
  for (int start = 0; start < 2; ++start) {
    cluster.run_for(2s);
    std::error_code error;
    cluster.table(2).put("k0", "unseen", {}, error);
    CHECK(error == dht::Errc::no_cluster);
    CHECK(cluster.node(2).explain(error).find("has left its cluster") != std::string::npos);
    CHECK_FALSE(cluster.node(2).is_ready());
    cluster.stop(2);
    cluster.restart(2);
  }
  REQUIRE_FALSE(cluster.join_and_wait(2, 0));
  cluster.stop(2);
  cluster.restart(2);
  CHECK(cluster.run_until([&] { return cluster.node(2).is_ready(); }, 1min));
  CHECK(scenario::read(cluster, 2, "k0") == "v");
}

TEST_CASE("a forget during a forced recovery waits until the recovery is done") {
  for (int delay = 0; delay < 120; delay += 10) {
    CAPTURE(delay);
    Cluster cluster{{.nodes = 3, .storage_delay = 2ms}};
    scenario::fill(cluster, 2, "k", 100);
    cluster.crash(0);
    cluster.crash(1);
    cluster.run_for(2s);
    const PendingStatus recovered = cluster.recover(2);
    cluster.run_for(std::chrono::milliseconds(delay));
    const PendingStatus forgotten = cluster.forget(2, "node0,node1");
    REQUIRE(cluster.run_until([&] { return forgotten.is_done(); }, 20s));
    REQUIRE(recovered.is_done());
    CHECK_FALSE(recovered.status());
    CHECK_FALSE(forgotten.status());
    REQUIRE(cluster.run_until([&] { return trouble(cluster, {2}).empty(); }, 10s));
  }
}

TEST_CASE("a join of a forgotten member waits until the member has founded its own cluster") {
  for (int delay = 0; delay < 300; delay += 10) {
    CAPTURE(delay);
    Cluster cluster{{.nodes = 2, .storage_delay = 2ms}};
    scenario::fill(cluster, 1, "k", 100);
    cluster.pause(1);
    REQUIRE(cluster.run_until([&] { return is_down(cluster, 0, 1); }, 4s));
    const PendingStatus forgotten = cluster.forget(0, "node1");
    REQUIRE(cluster.run_until([&] { return forgotten.is_done(); }, 4s));
    cluster.resume(1);
    cluster.run_for(std::chrono::milliseconds(delay));
    const PendingStatus joined = cluster.join(1, 0);
    check_joined(cluster, joined, 1, 0);
  }
}
