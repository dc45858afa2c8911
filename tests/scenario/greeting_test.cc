// A member without seed addresses and without a member file, which restarts without its entries.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/subscription.h>
#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing::greeting {
namespace {

using namespace std::chrono_literals;

constexpr int kKeys = 50;

Status answer_to(Cluster& cluster, const PendingStatus& pending) {
  REQUIRE(cluster.run_until([&] { return pending.is_done(); }, 2min));
  return pending.status();
}

std::error_code error_of_read(Cluster& cluster, std::size_t node) {
  std::error_code error;
  cluster.table(node).get("key0", error);
  return error;
}

bool is_alone(Cluster& cluster, std::size_t node) { return cluster.node(node).map()->nodes.size() == 1; }

TEST_CASE("the first request after a restart gets the cluster's value") {
  for (const std::size_t victim : {0U, 2U}) {
    for (const auto kind : {MemoryNetwork::Crash::process, MemoryNetwork::Crash::machine}) {
      for (const Duration outage : {Duration(10s), Duration(4min)}) {
        CAPTURE(victim);
        CAPTURE(outage.count());
        Cluster cluster;
        put_all(cluster, 1, kKeys, "v");
        cluster.crash(victim, kind);
        cluster.run_for(outage);
        cluster.restart(victim);  // the machine boots, and refuses connections until the process starts
        cluster.crash(victim);
        cluster.run_for(2s);
        cluster.restart(victim);
        CHECK(found(cluster, victim, kKeys, "v") == kKeys);
        cluster.run_for(30s);
        CHECK(scenario::trouble(cluster, {0, 1, 2}) == "");
      }
    }
  }
}

TEST_CASE("a node that restarts at once does not count from zero") {
  Cluster cluster;
  cluster.table(0).put("counter", "1000");
  cluster.crash(0);
  cluster.restart(0);
  CHECK(cluster.table(0).increment("counter", 1, {.deadline = 30s}) == 1001);
}

TEST_CASE("a restarted node acknowledges no message that the cluster's subscribers miss") {
  Cluster cluster;
  const Subscription subscription{cluster.table(0), {.channels = {"news"}}};
  cluster.crash(2);
  cluster.run_for(5s);
  cluster.restart(2);
  std::error_code error;
  cluster.table(2).publish("news", "hello", {}, error);
  CHECK(error == Errc::not_applied);
  cluster.run_for(5s);
  CHECK(cluster.table(2).publish("news", "hello") == 1);
}

TEST_CASE("a new node that nobody greets publishes after its wait") {
  Cluster cluster{{.nodes = 1}};
  cluster.crash(0);
  cluster.restart(0);
  const Subscription subscription{cluster.table(0), {.channels = {"news"}}};
  CHECK(cluster.table(0).publish("news", "hello") == 1);
}

TEST_CASE("a process that could not join is followed by one that is greeted again") {
  std::uint32_t partitions = 64;
  Cluster cluster{{.on_new_process = [&partitions](const NewProcess& process) {
    process.options.partitions = partitions;
    return nullptr;
  }}};
  put_all(cluster, 0, kKeys, "v");
  for (const std::uint32_t next : {32U, 64U}) {
    cluster.crash(2);
    partitions = next;
    cluster.restart(2);
    cluster.run_for(10s);
    CHECK(cluster.node(2).is_ready() == (next == 64));
  }
  CHECK(found(cluster, 2, kKeys, "v") == kKeys);
}

TEST_CASE("a member that has left for its end is greeted, and one that was told to leave is not") {
  for (const bool is_for_good : {true, false}) {
    CAPTURE(is_for_good);
    Cluster cluster;
    put_all(cluster, 0, kKeys, "v");
    REQUIRE_FALSE(answer_to(cluster, is_for_good ? cluster.leave_for_good(2) : cluster.leave(2)));
    cluster.run_for(1s);
    cluster.stop(2);
    cluster.run_for(5s);
    cluster.restart(2);
    CHECK(found(cluster, 2, kKeys, "v") == (is_for_good ? kKeys : 0));
  }
}

TEST_CASE("the greetings end after some minutes, and do not concern a node with another name") {
  std::string name = "node2";
  Cluster cluster{{.on_new_process = [&name](const NewProcess& process) {
    if (process.node == 2) process.options.name = name;
    return nullptr;
  }}};
  cluster.crash(2);
  SUBCASE("late") { cluster.run_for(6min); }
  SUBCASE("another name") { name = "stranger"; }
  cluster.restart(2);
  CHECK_FALSE(error_of_read(cluster, 2));
  cluster.run_for(30s);
  CHECK(is_alone(cluster, 2));
}

TEST_CASE("a node that is greeted after a write refuses clients, and both tables keep their values") {
  Cluster cluster;
  cluster.table(0).put("shared", "of the cluster");
  cluster.crash(2);
  for (const std::size_t member : {0U, 1U})
    cluster.network().cut(cluster.address(member), cluster.address(2));
  cluster.restart(2);
  cluster.table(2).put("shared", "of the node");
  cluster.table(2).put("own", "of the node");
  SUBCASE("with its entries") {}
  SUBCASE("whose entries are erased") {
    cluster.table(2).erase("shared");
    cluster.table(2).erase("own");
  }
  const std::string own = scenario::read(cluster, 2, "shared");
  cluster.network().heal();
  cluster.run_for(30s);
  CHECK(error_of_read(cluster, 2) == Errc::no_cluster);
  CHECK(cluster.node(2).status().outage.contains("All entries are kept"));
  CHECK(scenario::read(cluster, 0, "shared") == "of the cluster");
  CHECK(scenario::read(cluster, 0, "own") == "nothing");
  REQUIRE_FALSE(answer_to(cluster, cluster.recover(2)));
  cluster.run_for(30s);
  CHECK(scenario::read(cluster, 2, "shared") == own);
}

TEST_CASE("a node in memory at the address of a member with a disk does not take that member's place") {
  bool is_scratch = false;
  Cluster cluster{{.durable = true, .on_new_process = [&is_scratch](const NewProcess& process) {
                     if (is_scratch) process.parts.storage = make_memory_storage();
                     return nullptr;
                   }}};
  stop_in_order(cluster, 2);
  is_scratch = true;
  cluster.restart(2);
  cluster.run_for(30s);
  CHECK(is_alone(cluster, 2));
  CHECK(error_of_read(cluster, 2) == Errc::no_cluster);
}

TEST_CASE("a node whose cluster has no majority refuses requests, until a user makes it a new cluster") {
  Cluster cluster;
  put_all(cluster, 0, kKeys, "v");
  cluster.crash(1);
  cluster.crash(2);
  cluster.run_for(5s);
  cluster.restart(2);
  cluster.run_for(5s);
  CHECK(error_of_read(cluster, 2) == Errc::not_applied);
  CHECK_FALSE(cluster.node(2).is_ready());
  CHECK(cluster.node(2).status().outage.find("no majority") != std::string::npos);
  SUBCASE("a new cluster") {
    REQUIRE_FALSE(answer_to(cluster, cluster.recover(2)));
    CHECK(scenario::read(cluster, 2, "key0") == "nothing");
  }
  SUBCASE("the survivor is recovered") {
    REQUIRE_FALSE(answer_to(cluster, cluster.recover(0)));
    cluster.run_for(30s);
    CHECK(found(cluster, 2, kKeys, "v") == kKeys);
  }
}

TEST_CASE("a node does not wait for a cluster whose members have all been replaced") {
  Cluster cluster{{.nodes = 2}};
  cluster.crash(0);
  cluster.run_for(5s);
  cluster.restart(0);
  cluster.run_for(5s);
  REQUIRE_FALSE(cluster.node(0).is_ready());
  cluster.crash(1);
  cluster.restart(1);
  cluster.run_for(5s);
  CHECK(cluster.node(0).is_ready());
  CHECK_FALSE(answer_to(cluster, cluster.join(1, 0)));
}

}  // namespace
}  // namespace dht::testing::greeting
