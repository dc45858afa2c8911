// Restarts and stops beside missing members, and workers that share one seed address.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/transport_decorator.h>

#include "support/durable_cluster.h"
#include "support/steady_writer.h"

namespace dht::testing::rollout {
namespace {

using namespace std::chrono_literals;

Address name_of(std::size_t node) { return {"node" + std::to_string(node), 9876}; }

class Pods : public Cluster {
 public:
  explicit Pods(std::uint32_t count = 3, bool waits_for_members = false)
      : Cluster(options_for(count, waits_for_members)) {
    while (size() < count)
      add_node();
    REQUIRE(run_until([&] { return is_whole(*this); }, 20s));
    run_for(2s);
  }

  std::size_t follower_besides(std::size_t other) {
    std::size_t i = 0;
    while (i == other || node(i).id() == node(i).map()->leader)
      ++i;
    return i;
  }

 private:
  static ClusterOptions options_for(std::uint32_t count, bool waits_for_members) {
    ClusterOptions options = durable(0);
    options.node.expect = count;
    options.node.min_copies = 2;
    options.node.stop_waits_for_members = waits_for_members;
    for (std::size_t i = 0; i < count; ++i)
      options.node.join += to_string(name_of(i)) + ",";
    return options;
  }
};

TEST_CASE("a dead or cut-off member does not keep a restarted member unready") {
  Pods pods(5);
  stop_in_order(pods, 4);
  SUBCASE("dead") { pods.crash(3, MemoryNetwork::Crash::machine); }
  SUBCASE("cut off") {
    for (const std::size_t other : {0U, 1U, 2U, 4U})
      pods.network().cut(pods.address(3), pods.address(other));
  }
  pods.restart(4);
  CHECK(pods.run_until([&] { return pods.node(4).is_ready(); }, 3s));
}

TEST_CASE("a stop waits for an excluded member, but not for ever") {
  Pods pods;
  const std::size_t returning = pods.follower_besides(3);
  const std::size_t stopping = pods.follower_besides(returning);
  const std::size_t leader = 3 - returning - stopping;
  stop_in_order(pods, returning);
  pods.network().cut(pods.address(returning), pods.address(stopping));
  pods.restart(returning);
  SteadyWriter writer(pods, leader);
  CHECK_FALSE(writer.write_until([&] { return pods.node(returning).is_ready(); }, 5s));
  const PendingStatus stop = pods.step_aside(stopping);
  CHECK_FALSE(writer.write_until([&] { return stop.is_done(); }, 30s));
  SUBCASE("the member returns") {
    pods.network().heal();
    REQUIRE(writer.write_until([&] { return stop.is_done(); }, 10s));
    CHECK(stop.status().message.empty());
    pods.stop(stopping);
    writer.write_for(3s);
  }
  SUBCASE("the fault lasts") {
    CHECK(pods.run_until([&] { return stop.is_done(); }, 20s));
  }
  CHECK(writer.answers().refused + writer.answers().unknown == 0);
}

TEST_CASE("only with stop_waits_for_members does a stop wait for a dead member") {
  for (const bool waits : {false, true}) {
    Pods pods(3, waits);
    pods.crash(0);
    pods.run_for(5s);
    const PendingStatus stop = pods.step_aside(1);
    CHECK(pods.run_until([&] { return stop.is_done(); }, 5min) != waits);
  }
}

TEST_CASE("a stop that waits for a dead member ends if the last other member stops, too") {
  for (const std::size_t first : {1U, 2U}) {
    Pods pods(3, true);
    pods.crash(0);
    pods.run_for(5s);
    const PendingStatus stop = pods.step_aside(first);
    pods.run_for(20s);
    pods.step_aside(3 - first);
    CHECK(pods.run_until([&] { return stop.is_done(); }, 5s));
  }
}

TEST_CASE("a member that was away beyond the patience is sent only what it missed") {
  Pods pods(4);
  const auto copied_bytes = [&] {
    return pods.node(0).metrics().copied_bytes + pods.node(1).metrics().copied_bytes +
           pods.node(2).metrics().copied_bytes;
  };
  put_all(pods, 0, 1000, std::string(1000, 'o'));
  stop_in_order(pods, 3);
  put_all(pods, 0, 10, std::string(1000, 'n'));
  pods.run_for(5min);
  const std::uint64_t repaired = copied_bytes();
  CHECK(repaired > 600'000);
  pods.restart(3);
  pods.run_for(20s);
  CHECK(pods.node(3).status().serving.size() == 8);
  CHECK(copied_bytes() - repaired < repaired / 20);
}

/// Workers in memory. The first one is the only seed.
struct Workers {
  Workers() {
    for (std::size_t i = 0; i < 3; ++i)
      cluster.add_node();
    REQUIRE(cluster.run_until([&] { return is_whole(cluster) && cluster.node(0).map()->voters.size() == 3; }, 30s));
    cluster.table(1).put("key", "value");
    cluster.run_for(12s);
  }

  Cluster cluster{{.nodes = 0, .node = {.join = "node0:9876", .expect = 1, .partitions = 16}}};
};

TEST_CASE_FIXTURE(Workers, "the only seed joins its cluster again, however it has ended") {
  SUBCASE("it leaves") {
    REQUIRE_FALSE(outcome_of(cluster, cluster.leave_for_good(0)));
    cluster.stop(0);
  }
  SUBCASE("it crashes") { cluster.crash(0); }
  SUBCASE("its machine is away for a minute") {
    cluster.crash(0, MemoryNetwork::Crash::machine);
    cluster.run_for(1min);
  }
  cluster.restart(0);
  REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready(); }, 20s));
  CHECK(cluster.table(0).get("key"));
}

TEST_CASE_FIXTURE(Workers, "a seed that has bootstrapped behind a network partition finds the cluster afterwards") {
  cluster.crash(0);
  for (const std::size_t other : {1U, 2U})
    cluster.network().cut(cluster.address(0), cluster.address(other));
  cluster.restart(0);
  REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready(); }, 10s));
  SUBCASE("an unused cluster joins it") {
    cluster.network().heal();
    cluster.run_for(30s);
    CHECK(cluster.table(0).get("key"));
  }
  SUBCASE("a used one refuses clients, and brings its entries on request") {
    cluster.table(0).put("other", "value");
    cluster.network().heal();
    cluster.run_for(50s);
    CHECK_FALSE(cluster.node(0).is_ready());
    CHECK_FALSE(cluster.table(1).get("other"));
    REQUIRE_FALSE(cluster.join_and_wait(0, 1));
    CHECK(cluster.table(0).get("key"));
    CHECK(cluster.table(1).get("other"));
  }
}

TEST_CASE("a node with other seeds neither bootstraps at the seed address of a cluster, nor joins that cluster") {
  Cluster cluster{{.nodes = 0, .node = {.join = "node0:9876,node1:9876,node2:9876", .partitions = 16}}};
  cluster.add_node();
  cluster.add_node();
  REQUIRE(cluster.run_until([&] { return is_whole(cluster); }, 20s));
  const std::size_t stranger = cluster.add_node({.join = "node2:9876", .expect = 1});
  cluster.run_for(30s);
  REQUIRE(cluster.node(stranger).status().search);
  CHECK(cluster.node(stranger).status().search->summary.find("has its address as a seed") != std::string::npos);
  cluster.stop(0);
  cluster.stop(1);
  CHECK(cluster.run_until([&] { return cluster.node(stranger).is_ready(); }, 5s));
}

TEST_CASE("members stop greeting a silent address that their seed name no longer has") {
  struct Counting final : TransportDecorator {
    Counting(Transport* inner, std::map<Address, int>& sent) : TransportDecorator(inner), frames(sent) {}
    SendResult send(const Peer& peer, Lane lane, Frame frame) override {
      ++frames[peer.address];
      return TransportDecorator::send(peer, lane, std::move(frame));
    }
    std::map<Address, int>& frames;
  };
  std::map<Address, int> frames;
  ClusterOptions options{.nodes = 0, .node = {.join = "pods:9876", .expect = 3, .partitions = 16}};
  options.on_new_process = [&](const NewProcess& process) {
    auto counting = std::make_shared<Counting>(process.parts.transport, frames);
    process.parts.transport = counting.get();
    return counting;
  };
  Cluster cluster(std::move(options));
  const Address name{"pods", 9876};
  while (cluster.size() < 4)
    cluster.add_node();
  cluster.network().set_name(name, {name_of(0), name_of(1), name_of(2), name_of(3)});
  REQUIRE(cluster.run_until([&] { return cluster.node(0).map()->nodes.size() == 4 && is_whole(cluster); }, 30s));
  REQUIRE_FALSE(outcome_of(cluster, cluster.leave_for_good(3)));
  cluster.crash(3, MemoryNetwork::Crash::machine);
  const auto greetings_after = [&](Duration pause) {
    cluster.run_for(pause);
    frames.clear();
    cluster.run_for(20s);
    return frames[name_of(3)];
  };
  CHECK(greetings_after(20s) > 0);
  cluster.network().set_name(name, {name_of(0), name_of(1), name_of(2)});
  CHECK(greetings_after(1min) == 0);
}

}  // namespace
}  // namespace dht::testing::rollout
