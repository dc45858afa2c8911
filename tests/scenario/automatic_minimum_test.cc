// The default minimum of copies follows the members.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "../seeds.h"
#include "support/cluster_checks.h"
#include "support/durable_cluster.h"
#include "support/steady_writer.h"
#include "wire/stream.h"

namespace dht::testing {
namespace {

using namespace std::chrono_literals;

bool reaches_minimum(Cluster& cluster, std::size_t node, std::uint32_t minimum) {
  return cluster.run_until([&] { return cluster.node(node).map()->copies.minimum == minimum; }, 1min);
}

TEST_CASE("with the defaults, a rolling restart and one lost disk lose no write") {
  for (std::uint64_t seed = 1; seed <= seeds(3); ++seed) {
    CAPTURE(seed);
    ClusterOptions options = durable(3, seed);
    options.node.move_bytes_per_s = 2000;
    Cluster cluster(std::move(options));
    REQUIRE(reaches_minimum(cluster, 2, 2));
    SteadyWriter writer(cluster, 2);
    writer.write_for(200ms);
    REQUIRE_FALSE(outcome_of(cluster, cluster.step_aside(0)));
    cluster.stop(0);
    writer.write_for(4s);
    cluster.restart(0);
    const PendingStatus stop = cluster.step_aside(1);
    REQUIRE(writer.write_until([&] { return stop.is_done(); }));
    cluster.stop(1);
    const std::size_t before = writer.answers().acknowledged.size();
    REQUIRE(writer.write_until([&] { return writer.answers().acknowledged.size() > before + 50; }));
    cluster.crash(2, MemoryNetwork::Crash::machine);
    cluster.disk(2).wipe();
    cluster.restart(1);
    REQUIRE(cluster.run_until([&] { return cluster.node(1).is_ready() && scenario::is_down(cluster, 0, 2); }, 1min));
    REQUIRE_FALSE(outcome_of(cluster, cluster.force_forget(0, "node2")));
    REQUIRE(cluster.run_until([&] { return cluster.node(0).status().unserved == 0; }, 5min));
    CHECK(writer.count_lost(0) == 0);
  }
}

TEST_CASE("a forget that lowers the minimum reports the loss by the minimum from before") {
  Cluster cluster(durable(3, 1));
  REQUIRE(reaches_minimum(cluster, 2, 2));
  cluster.crash(0);
  REQUIRE(cluster.run_until([&] { return scenario::is_down(cluster, 2, 0); }, 1min));
  put_all(cluster, 2, 100, "value");
  // Node 0 votes again, but gets no copy. So node 2 becomes the only holder.
  cluster.network().set_filter([&](const Address&, const Address& to, Lane lane, Frame frame) {
    if (lane != Lane::replication || to != cluster.address(0)) return true;
    const auto piece = wire::decode_stream_piece(frame.payload);
    return !piece || piece->index == 1;
  });
  cluster.restart(0);
  cluster.crash(1);
  cluster.run_for(10s);
  cluster.crash(2);
  cluster.restart(1);
  REQUIRE(cluster.run_until([&] { return cluster.node(1).is_ready() && scenario::is_down(cluster, 0, 2); }, 1min));
  const Status forgotten = outcome_of(cluster, cluster.force_forget(0, "node2"));
  CHECK(cluster.node(0).map()->copies.minimum == 1);
  CHECK_MESSAGE(forgotten.message.contains("lost only if 2 members"), forgotten.message);
}

TEST_CASE("a lone node grows to a minimum of two, and serves alone again after the others have left") {
  Cluster cluster{{.nodes = 1}};
  cluster.table(0).put("key", "value");
  REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 0));
  cluster.run_for(5s);
  CHECK(cluster.node(0).map()->copies.minimum == 1);
  REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 0));
  REQUIRE(reaches_minimum(cluster, 0, 2));

  const PendingStatus first = cluster.leave_for_good(0);
  const PendingStatus second = cluster.leave_for_good(1);
  CHECK_FALSE(outcome_of(cluster, first));
  CHECK_FALSE(outcome_of(cluster, second));
  CHECK(cluster.node(2).map()->copies.minimum == 1);
  CHECK(cluster.table(2).get("key"));
}

TEST_CASE("a node that leaves a larger cluster serves its own table, and the others keep the minimum of two") {
  ClusterOptions options{.nodes = 4};
  options.node.refuse_after_leave = false;
  Cluster cluster(std::move(options));
  REQUIRE(reaches_minimum(cluster, 3, 2));
  REQUIRE_FALSE(cluster.leave_and_wait(3));
  CHECK(cluster.node(0).map()->copies.minimum == 2);
  CHECK(cluster.node(3).map()->copies.minimum == 1);
  cluster.table(3).put("own", "value");
  CHECK(cluster.table(3).get("own"));
}

TEST_CASE("the survivor of a recovery serves without a change of the minimum") {
  Cluster cluster(durable(3, 1));
  REQUIRE(reaches_minimum(cluster, 2, 2));
  cluster.table(2).put("key", "value");
  cluster.crash(0);
  cluster.crash(1);
  cluster.run_for(10s);
  REQUIRE_FALSE(outcome_of(cluster, cluster.recover(2)));
  REQUIRE(cluster.run_until([&] { return cluster.node(2).is_ready(); }, 1min));
  CHECK(cluster.table(2).get("key"));
  CHECK(cluster.node(2).map()->copies.is_automatic);
}

}  // namespace
}  // namespace dht::testing
