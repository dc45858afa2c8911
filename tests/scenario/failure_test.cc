// Joins and leaves that fail: the node stays alone with all its entries, and the cluster goes on.

#include <chrono>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/workload.h"

namespace {

using namespace std::chrono_literals;
using dht::Address;
using dht::Frame;
using dht::Lane;
using dht::testing::Cluster;
using scenario::read;
using scenario::trouble;
using scenario::Workload;

TEST_CASE("a join with other settings is refused and changes nothing") {
  Cluster cluster{{.nodes = 2}};
  const std::size_t joiner = cluster.add_node({.partitions = 128});
  cluster.table(joiner).put("k", "v");
  const dht::Status status = cluster.join_and_wait(joiner, 0);
  CHECK(status.code == dht::Errc::incompatible);
  CHECK(status.message.find("128") != std::string::npos);
  CHECK(read(cluster, joiner, "k") == "v");
  CHECK(read(cluster, 0, "k") == "nothing");
  CHECK(trouble(cluster, {0, 1}) == "");
}

TEST_CASE("a joining node without settings takes those of the cluster") {
  Cluster cluster{{.nodes = 1}};
  const std::size_t joiner = cluster.add_node({.partitions = std::nullopt});
  for (int i = 0; i < 100; ++i)
    cluster.table(joiner).put("k" + std::to_string(i), "v");
  REQUIRE_FALSE(cluster.join_and_wait(joiner, 0));
  CHECK(cluster.node(joiner).status().map->settings.partitions == 64);
  for (int i = 0; i < 100; ++i)
    CHECK(read(cluster, 0, "k" + std::to_string(i)) == "v");
}

TEST_CASE("a node whose clock is more than a minute ahead is refused, unless it has no entries") {
  Cluster cluster{{.nodes = 1}};
  const std::size_t joiner = cluster.add_node();
  cluster.scheduler(joiner).set_wall_offset(2min);
  cluster.table(joiner).put("k", "v");
  const dht::Status status = cluster.join_and_wait(joiner, 0);
  CHECK(status.code == dht::Errc::incompatible);
  CHECK(status.message.find("clock") != std::string::npos);
  cluster.table(joiner).erase("k");
  CHECK_FALSE(cluster.join_and_wait(joiner, 0));
}

TEST_CASE("a join asks each address of a name, even if the node's own comes first") {
  for (const dht::JoinGoal goal : {dht::JoinGoal::one_peer, dht::JoinGoal::all_peers}) {
    Cluster cluster{{.nodes = 2}};
    const std::size_t joiner = cluster.add_node();
    cluster.network().set_name({"all", 1}, {cluster.address(joiner), {"gone", 1}, cluster.address(0)});
    const auto join = cluster.join(joiner, "all:1", goal);
    REQUIRE(cluster.run_until([&] { return join.is_done(); }));
    CHECK_FALSE(join.status());
    CHECK(cluster.node(joiner).map()->nodes.size() == 3);
  }
}

TEST_CASE("a name that another member has is refused") {
  Cluster cluster{{.nodes = 2}};
  const std::size_t joiner = cluster.add_node({.name = "node1", .partitions = 64});
  const dht::Status status = cluster.join_and_wait(joiner, 0);
  CHECK(status.code == dht::Errc::conflict);
  CHECK(status.message.find("node1") != std::string::npos);
}

TEST_CASE("a joining node that crashes is forgotten, and the cluster goes on") {
  for (std::uint64_t moment = 0; moment < 40; ++moment) {
    CAPTURE(moment);
    Cluster cluster{{.nodes = 2, .seed = moment + 1}};
    cluster.table(0).put("kept", "v");
    const std::size_t joiner = cluster.add_node();
    for (int i = 0; i < 200; ++i)
      cluster.table(joiner).put("k" + std::to_string(i), "v");
    static_cast<void>(cluster.join(joiner, 0));
    cluster.run_for(std::chrono::microseconds(moment * 500));
    const auto still_joining = [&] {
      const auto map = cluster.node(0).status().map;
      for (const auto& node : map->nodes) {
        if (node.state == dht::NodeState::joining) return true;
      }
      return map->nodes.size() == 2;
    };
    if (!still_joining()) continue;  // active already, so its crash would lose entries
    cluster.crash(joiner);
    cluster.run_for(10s);
    CHECK(read(cluster, 1, "kept") == "v");
    CHECK(trouble(cluster, {0, 1}) == "");
    const std::size_t next = cluster.add_node();
    REQUIRE_FALSE(cluster.join_and_wait(next, 0));
    CHECK(trouble(cluster, {0, 1, next}) == "");
  }
}

TEST_CASE("a join gives up if the cluster does not answer, and the node serves its own table with all entries") {
  for (std::uint64_t moment = 0; moment < 30; ++moment) {
    CAPTURE(moment);
    Cluster cluster{{.nodes = 1, .seed = moment + 1}};
    const std::size_t joiner = cluster.add_node();
    for (int i = 0; i < 200; ++i)
      cluster.table(joiner).put("k" + std::to_string(i), "v");
    const auto join = cluster.join(joiner, 0);
    cluster.run_for(std::chrono::microseconds(moment * 400));
    const bool active = cluster.node(0).status().map->nodes.size() == 2 &&
                        cluster.node(0).status().map->find(cluster.node(joiner).id())->state != dht::NodeState::joining;
    if (active) continue;
    cluster.crash(0);
    REQUIRE(cluster.run_until([&] { return join.is_done(); }, 5min));
    CHECK(join.status());
    CHECK_FALSE(join.status().message.empty());
    for (int i = 0; i < 200; ++i)
      CHECK(read(cluster, joiner, "k" + std::to_string(i)) == "v");
    cluster.table(joiner).put("more", "w");
    CHECK(read(cluster, joiner, "more") == "w");
  }
}

TEST_CASE("a join to a cluster with more partitions that fails halfway leaves the node as it was") {
  // When the join fails, batches still wait for partitions that the node's own table does not have.
  for (std::uint64_t moment = 0; moment < 30; ++moment) {
    CAPTURE(moment);
    Cluster cluster{{.nodes = 1, .seed = moment + 1, .node = {.partitions = 1024}}};
    // The joining node must have few partitions, and no settings of its own. It gets there by joining and leaving a
    // cluster with few partitions.
    const std::size_t small = cluster.add_node({.partitions = 16});
    const std::size_t joiner = cluster.add_node({.partitions = std::nullopt, .refuse_after_leave = false});
    REQUIRE_FALSE(cluster.join_and_wait(joiner, small));
    REQUIRE_FALSE(cluster.leave_and_wait(joiner));
    REQUIRE(cluster.node(joiner).status().map->settings.partitions == 16);
    for (int i = 0; i < 100; ++i)
      cluster.table(joiner).put("k" + std::to_string(i), "v");
    const auto join = cluster.join(joiner, 0);
    cluster.run_for(std::chrono::microseconds(moment * 300));
    if (join.is_done() || cluster.node(0).status().map->nodes.size() != 2) continue;
    if (cluster.node(0).status().map->find(cluster.node(joiner).id())->state != dht::NodeState::joining) continue;
    cluster.crash(0);
    REQUIRE(cluster.run_until([&] { return join.is_done(); }, 5min));
    CHECK(join.status());
    for (int i = 0; i < 100; ++i)
      CHECK(read(cluster, joiner, "k" + std::to_string(i)) == "v");
  }
}

TEST_CASE("a join that fails and is repeated does not bring back entries that were deleted in between") {
  // An entry that the cluster has acknowledged belongs to the cluster: the next join does not bring it again. Here
  // these are all entries, since only the last step of the join fails.
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 1, .seed = seed}};
    const std::size_t joiner = cluster.add_node();
    for (int i = 0; i < 200; ++i)
      cluster.table(joiner).put("k" + std::to_string(i), "v");
    const auto join = cluster.join(joiner, 0);
    cluster.network().set_filter([&](const Address&, const Address& to, Lane lane, Frame) {
      return lane != Lane::control || to != cluster.address(0) || cluster.node(0).status().map->nodes.size() == 1;
    });
    cluster.run_for(1s);
    cluster.table(joiner).put("k0", "written since");
    REQUIRE(cluster.run_until([&] { return join.is_done(); }, 5min));
    REQUIRE(join.status());
    cluster.network().set_filter({});
    REQUIRE(scenario::listed_keys(cluster, 0).size() == 200);
    cluster.run_for(5s);
    for (int i = 0; i < 200; ++i)
      cluster.table(0).erase("k" + std::to_string(i));
    for (int i = 0; i < 200; ++i)
      CHECK(read(cluster, joiner, "k" + std::to_string(i)) != "nothing");
    cluster.table(joiner).put("k1", "written since");
    REQUIRE_FALSE(cluster.join_and_wait(joiner, 0));
    CHECK(read(cluster, 0, "k1") == "written since");
    for (int i = 2; i < 200; ++i)
      CHECK(read(cluster, 0, "k" + std::to_string(i)) == "nothing");
    CHECK(trouble(cluster, {0, joiner}) == "");
  }
}

TEST_CASE("a node that has left one cluster and fails to join another brings back nothing that was deleted in either") {
  Cluster cluster{{.nodes = 2, .seed = 5, .node = {.partitions = 64, .refuse_after_leave = false}}};
  const std::size_t left = 0;
  const std::size_t mover = 1;
  const std::size_t other = cluster.add_node();
  for (int i = 0; i < 50; ++i)
    cluster.table(left).put("k" + std::to_string(i), "v");
  REQUIRE_FALSE(cluster.leave_and_wait(mover));
  cluster.run_for(3s);  // time to copy the entries that it keeps
  std::vector<std::string> kept = scenario::listed_keys(cluster, mover);
  REQUIRE(kept.size() > 10);
  const auto join = cluster.join(mover, other);
  cluster.network().set_filter([&](const Address&, const Address& to, Lane lane, Frame) {
    return lane != Lane::control || to != cluster.address(other) || cluster.node(other).status().map->nodes.size() == 1;
  });
  REQUIRE(cluster.run_until([&] { return join.is_done(); }, 5min));
  REQUIRE(join.status());
  cluster.network().set_filter({});
  cluster.run_for(5s);
  REQUIRE(scenario::listed_keys(cluster, other).size() == kept.size());
  for (const std::string& key : kept) {
    cluster.table(other).erase(key);
    cluster.table(left).erase(key);
  }
  SUBCASE("it joins the cluster that it left") {
    REQUIRE_FALSE(cluster.join_and_wait(mover, left));
    for (const std::string& key : kept)
      CHECK(read(cluster, left, key) == "nothing");
  }
  SUBCASE("it joins the cluster that it failed to join") {
    REQUIRE_FALSE(cluster.join_and_wait(mover, other));
    for (const std::string& key : kept)
      CHECK(read(cluster, other, key) == "nothing");
  }
}

TEST_CASE("the keys of a crashed member are refused with a clear error, and the other members go on") {
  Cluster cluster{{.nodes = 3, .node = {.partitions = 64, .replicas = 1}}};
  for (int i = 0; i < 60; ++i)
    cluster.table(0).put("k" + std::to_string(i), "v");
  const auto lost = scenario::listed_keys(cluster, 2);
  REQUIRE_FALSE(lost.empty());
  cluster.crash(2);
  int refused = 0;
  for (int i = 0; i < 60; ++i) {
    std::error_code error;
    const auto entry = cluster.table(0).get("k" + std::to_string(i), error);
    if (error) {
      CHECK(error == dht::Errc::not_applied);
      ++refused;
    } else {
      CHECK(entry.has_value());
    }
  }
  CHECK(refused == static_cast<int>(lost.size()));
  cluster.run_for(5s);
  CHECK(cluster.node(0).status().unserved > 0);
  // Other nodes can join and leave.
  const std::size_t joiner = cluster.add_node();
  REQUIRE_FALSE(cluster.join_and_wait(joiner, 0));
  REQUIRE_FALSE(cluster.leave_and_wait(1));
}

TEST_CASE("a crashed process that restarts under its name is a new node, and the old one's keys are not served") {
  Cluster cluster{{.nodes = 3, .node = {.partitions = 64, .replicas = 1}}};
  for (int i = 0; i < 60; ++i)
    cluster.table(0).put("k" + std::to_string(i), "v");
  const auto lost = scenario::listed_keys(cluster, 2);
  cluster.crash(2);
  cluster.restart(2);
  const dht::Status status = cluster.join_and_wait(2, 0);
  CHECK_MESSAGE(!status, status.message);
  CHECK(cluster.node(0).peers() == std::vector<std::string>{"node0", "node1", "node2"});
  CHECK(cluster.node(1).status().unserved > 0);
  for (const std::string& key : lost) {
    std::error_code error;
    cluster.table(2).get(key, error);
    CHECK(error == dht::Errc::not_applied);
  }
}

TEST_CASE("broken connections delay a join or a leave, and no acknowledged write is lost") {
  for (std::uint64_t seed = 1; seed <= 15; ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 3, .seed = seed}};
    for (int i = 0; i < 200; ++i)
      cluster.table(0).put("k" + std::to_string(i), "v");
    const std::size_t joiner = cluster.add_node();
    const auto join = cluster.join(joiner, 0);
    std::mt19937_64 random(seed);
    for (int i = 0; i < 10; ++i) {
      cluster.run_for(std::chrono::microseconds(random() % 4000));
      cluster.network().break_connections(cluster.address(random() % 4), cluster.address(random() % 4));
    }
    REQUIRE(cluster.run_until([&] { return join.is_done(); }, 5min));
    CHECK_MESSAGE(!join.status(), join.status().message);
    const auto leave = cluster.leave(seed % 4);
    for (int i = 0; i < 10; ++i) {
      cluster.run_for(std::chrono::microseconds(random() % 4000));
      cluster.network().break_connections(cluster.address(random() % 4), cluster.address(random() % 4));
    }
    REQUIRE(cluster.run_until([&] { return leave.is_done(); }, 5min));
    CHECK_MESSAGE(!leave.status(), leave.status().message);
    const std::size_t reader = (seed + 1) % 4;
    for (int i = 0; i < 200; ++i)
      CHECK(read(cluster, reader, "k" + std::to_string(i)) == "v");
  }
}

TEST_CASE("a member that has left, and cannot hear the leader, learns from other members that it has left") {
  int unheard = 0;
  for (int delay = 0; delay < 60; ++delay) {
    CAPTURE(delay);
    Cluster cluster{{.nodes = 3}};
    const auto leave = cluster.leave(1);
    cluster.run_for(std::chrono::milliseconds(delay));
    if (leave.is_done()) break;
    cluster.network().cut_one_way(cluster.address(0), cluster.address(1));
    cluster.run_for(8s);
    if (cluster.node(0).status().map->nodes.size() == 2) ++unheard;
    REQUIRE(cluster.run_until([&] { return leave.is_done(); }, 30s));
    cluster.network().heal();
    const bool is_out = cluster.node(0).status().map->nodes.size() == 2;
    const std::size_t members = is_out ? 1 : 3;
    CHECK(cluster.run_until([&] { return cluster.node(1).status().map->nodes.size() == members; }, 10s));
    CHECK(cluster.run_until([&] { return cluster.node(1).has_left() || cluster.node(1).is_ready(); }, 10s));
  }
  CHECK(unheard > 0);
}

TEST_CASE("a member whose known fellow members have all gone learns the new ones from any member that it is told of") {
  Cluster cluster{{.nodes = 3}};
  for (const std::size_t other : {0u, 1u})
    cluster.network().cut(cluster.address(2), cluster.address(other));
  const std::size_t newcomer = cluster.add_node();
  REQUIRE_FALSE(cluster.join_and_wait(newcomer, 0));
  REQUIRE(cluster.node(2).map()->find(cluster.node(newcomer).id()) == nullptr);
  cluster.crash(0);
  cluster.crash(1);
  CHECK_FALSE(cluster.join_and_wait(2, newcomer));
  CHECK(cluster.node(2).map()->find(cluster.node(newcomer).id()) != nullptr);
}

}  // namespace
