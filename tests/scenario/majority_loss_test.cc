// Nodes in memory lose a majority of their voters: when a survivor may go on, and what it says.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "wire/control.h"
#include "wire/message_type.h"

namespace {

using namespace std::chrono_literals;

/// Three serving nodes in memory with one `join` list.
struct SeededCluster {
  explicit SeededCluster(std::uint32_t expect = 3) {
    for (int i = 0; i < 3; ++i) {
      cluster.add_node({.join = "node0:9876,node1:9876,node2:9876",
                        .expect = expect,
                        .partitions = 8,
                        .replicas = 2,
                        .log = [this](dht::LogLevel, std::string_view line) { (log += line) += '\n'; }});
    }
    REQUIRE(await_serving(3));
    scenario::fill(cluster, 0, "k", 20);
    cluster.run_for(2s);
  }

  bool await_serving(std::size_t count) {
    return cluster.run_until(
        [&] {
          std::size_t serving = 0;
          for (std::size_t i = 0; i < 3; ++i)
            serving += cluster.is_running(i) && cluster.node(i).is_ready() ? 1 : 0;
          return serving == count;
        },
        20s);
  }
  void isolate(std::size_t node) {
    cluster.network().heal();
    for (const std::size_t other : {(node + 1) % 3, (node + 2) % 3})
      cluster.network().cut(cluster.address(node), cluster.address(other));
  }
  void restart(std::initializer_list<std::size_t> nodes) {
    for (const std::size_t node : nodes) {
      cluster.crash(node);
      cluster.restart(node);
    }
  }
  void recover_by_force(std::size_t node) {
    const dht::testing::PendingStatus recovery = cluster.recover(node);
    REQUIRE(cluster.run_until([&] { return recovery.is_done(); }, 10s));
    REQUIRE_MESSAGE(!recovery.status(), recovery.status().message);
  }

  std::string log;
  dht::testing::Cluster cluster{{.nodes = 0}};
};

bool mentions(const std::string& text, std::string_view part) { return text.find(part) != std::string::npos; }

TEST_CASE("a survivor names the silent address that it waits for, and recovers when that address answers") {
  SeededCluster three;
  auto& cluster = three.cluster;
  cluster.crash(1);
  three.restart({0});
  cluster.run_for(30s);
  CHECK_FALSE(cluster.node(2).is_ready());
  CHECK(mentions(cluster.node(2).status().outage, "no answer from node1:9876"));
  CHECK(cluster.node(2).status().possible_loss.empty());

  cluster.restart(1);
  REQUIRE(three.await_serving(3));
  cluster.run_for(5s);
  const dht::NodeStatus status = cluster.node(2).status();
  CHECK(status.outage.empty());
  CHECK(mentions(status.possible_loss, "Writes after "));
  CHECK(status.possible_loss.starts_with("Entries were lost: all entries of "));
  CHECK(mentions(status.possible_loss, " of 8 partitions ("));
  CHECK(mentions(status.possible_loss, "These partitions began empty: "));
  CHECK(mentions(three.log, status.possible_loss));
  CHECK(scenario::trouble(cluster, {0, 1, 2}) == "");
}

TEST_CASE("a survivor with a stale map does not recover while a member is behind a cut") {
  SeededCluster three;
  auto& cluster = three.cluster;
  const std::size_t leader = scenario::leader_of(cluster, 0);
  const std::size_t stale = (leader + 1) % 3;
  const std::size_t third = (leader + 2) % 3;
  three.isolate(stale);
  cluster.run_for(5s);
  three.restart({third});
  three.isolate(leader);
  cluster.run_for(30s);
  CHECK(cluster.node(stale).map()->former.empty());
  CHECK_FALSE(cluster.node(stale).is_ready());
  cluster.network().heal();
  CHECK(three.await_serving(3));
}

TEST_CASE("a sole voter recovers the cluster if its next voters restart before they have accepted their votes") {
  SeededCluster three;
  auto& cluster = three.cluster;
  three.restart({0, 1});
  REQUIRE(cluster.run_until([&] { return !cluster.node(2).map()->former.empty(); }, 20s));
  // Only voters get `accept` calls, so the first one that leaves the leader proposes the next voters.
  bool is_proposed = false;
  cluster.network().set_filter([&](const dht::Address&, const dht::Address&, dht::Lane, dht::Frame frame) {
    if (frame.type != static_cast<std::uint16_t>(dht::wire::MessageType::call)) return true;
    const auto call = dht::wire::decode_call(frame.payload);
    const bool is_accept = call && call->kind == dht::wire::CallKind::accept;
    is_proposed = is_proposed || is_accept;
    return !is_accept;
  });
  REQUIRE(cluster.run_until([&] { return is_proposed; }, 20s));
  three.restart({0, 1});
  cluster.network().set_filter({});
  REQUIRE(three.await_serving(3));
  CHECK(cluster.node(2).map()->former.size() == 2);
}

TEST_CASE("three nodes in memory keep three voters, so the connected two serve after each of several cuts") {
  SeededCluster three;
  auto& cluster = three.cluster;
  for (const std::size_t isolated : {0U, 1U, 2U, 0U}) {
    three.isolate(isolated);
    cluster.run_for(8s);
    for (std::size_t i = 0; i < 3; ++i) {
      CHECK(cluster.node(i).is_ready() == (i != isolated));
      CHECK(cluster.node(i).map()->voters.size() == 3);
    }
  }
}

TEST_CASE("after a forced recovery a forget never says that nothing is lost") {
  SeededCluster three;
  auto& cluster = three.cluster;
  cluster.crash(0);
  REQUIRE(cluster.run_until([&] { return scenario::is_down(cluster, 2, 0); }, 5s));
  cluster.run_for(5s);  // the other two now hold every partition
  cluster.crash(1);
  cluster.run_for(5s);
  three.recover_by_force(2);
  CHECK(mentions(cluster.node(2).status().possible_loss, "may be lost"));
  const dht::testing::PendingStatus forget = cluster.forget(2, "node0,node1");
  REQUIRE(cluster.run_until([&] { return forget.is_done(); }, 10s));
  CHECK_FALSE(forget.status());
  CHECK(mentions(forget.status().message, "may lack writes"));
  CHECK_FALSE(mentions(three.log, "nothing is lost"));
}

TEST_CASE("two clusters of one origin both refuse requests until one of them is gone") {
  SeededCluster three;
  auto& cluster = three.cluster;
  three.isolate(2);
  cluster.run_for(5s);
  three.recover_by_force(2);
  REQUIRE(three.await_serving(3));
  cluster.table(0).put("key", "of the majority");
  cluster.network().heal();
  REQUIRE(three.await_serving(0));
  cluster.run_for(30s);
  for (std::size_t i = 0; i < 3; ++i) {
    std::error_code error;
    cluster.table(i).put("key", "during the split brain", error);
    CHECK(error == dht::Errc::not_applied);
    const std::string outage = cluster.node(i).status().outage;
    CHECK(mentions(outage, to_string(cluster.node(0).map()->cluster)));
    CHECK(mentions(outage, to_string(cluster.node(2).map()->cluster)));
  }
  cluster.stop(2);
  REQUIRE(three.await_serving(2));
  CHECK(cluster.node(0).status().outage.empty());
  CHECK(scenario::read(cluster, 1, "key") == "of the majority");
}

TEST_CASE("a restarted majority that reaches a survivor bootstraps no second cluster") {
  const std::string all = "node0:9876,node1:9876,node2:9876,node3:9876,node4:9876";
  std::string of_survivor = all;
  SUBCASE("the survivor greets them as its seeds") {}
  SUBCASE("the survivor has other seeds") { of_survivor = "node3:9876,node4:9876"; }
  dht::testing::Cluster cluster{{.nodes = 0}};
  for (int i = 0; i < 5; ++i)
    cluster.add_node({.join = i == 3 ? of_survivor : all, .expect = 3, .partitions = 8});
  cluster.run_for(20s);
  REQUIRE(cluster.node(3).map()->voters.size() == 5);
  cluster.crash(4);  // the survivor waits for this address, and so does not recover
  for (std::size_t i = 0; i < 3; ++i) {
    cluster.crash(i);
    cluster.restart(i);
  }
  cluster.run_for(1min);
  for (std::size_t i = 0; i < 3; ++i)
    CHECK_FALSE(cluster.node(i).has_cluster());
}

TEST_CASE("a survivor does not merge its entries into a cluster that a restarted majority has founded") {
  SeededCluster three(2);
  auto& cluster = three.cluster;
  three.isolate(2);
  three.restart({0, 1});
  cluster.run_for(20s);
  REQUIRE(cluster.node(0).is_ready());
  cluster.network().heal();
  cluster.run_for(30s);
  CHECK_FALSE(cluster.node(2).is_ready());
  CHECK(mentions(cluster.node(2).status().outage, "serves in another cluster"));
  for (int i = 0; i < 20; ++i)
    CHECK(scenario::read(cluster, 0, "k" + std::to_string(i)) == "nothing");
  three.restart({2});
  CHECK(three.await_serving(3));
}

}  // namespace
