// Crashes, pauses and cut links in clusters with one copy of each entry. The entries of a missing member are missing,
// too. The tests show that all members agree on who is down, that another leader takes over, and that the rest of the
// cluster goes on.

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/testing/cluster.h>

#include "../seeds.h"
#include "support/cluster_checks.h"

namespace {

using namespace std::chrono_literals;
using dht::Errc;
using dht::NodeState;
using dht::testing::Cluster;
using dht::testing::MemoryNetwork;
using dht::testing::PendingStatus;
using scenario::is_down;
using scenario::is_primary;
using scenario::leader_of;
using scenario::read;
using scenario::state_of;
using scenario::trouble;

const dht::NodeOptions kOneCopy{.partitions = 64, .replicas = 1};

std::size_t voters(Cluster& cluster, std::size_t seen_by) {
  const dht::ClusterMapPtr map = cluster.node(seen_by).status().map;
  return map->next_voters.empty() ? map->voters.size() : 0;
}

std::string key_of(Cluster& cluster, std::size_t node) {
  for (int i = 0;; ++i) {
    std::string key = "k" + std::to_string(i);
    if (is_primary(cluster, node, key)) return key;
  }
}

dht::Status wait(Cluster& cluster, const PendingStatus& pending) {
  REQUIRE(cluster.run_until([&] { return pending.is_done(); }, 1min));
  return pending.status();
}

TEST_CASE("the number of voters is the largest odd number up to five and up to the number of members") {
  Cluster cluster{{.nodes = 7, .node = kOneCopy}};
  const std::vector<std::size_t> wanted{1, 1, 3, 3, 5, 5, 5};
  CHECK(voters(cluster, 0) == 5);
  for (std::size_t left = 7; left > 1; --left) {
    REQUIRE_FALSE(cluster.leave_and_wait(left - 1));
    CHECK(cluster.run_until([&] { return voters(cluster, 0) == wanted[left - 2]; }, 5s));
  }
}

TEST_CASE("when the leader crashes another voter takes over, and the cluster goes on") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(30); ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 5, .seed = seed, .node = kOneCopy}};
    const std::size_t leader = leader_of(cluster, 1);
    REQUIRE(leader < 5);
    const std::size_t other = leader == 0 ? 1 : 0;
    const std::string key = key_of(cluster, other);
    cluster.table(other).put(key, "v");
    const auto kind = seed % 2 == 0 ? MemoryNetwork::Crash::process : MemoryNetwork::Crash::machine;
    cluster.crash(leader, kind);
    REQUIRE(cluster.run_until([&] { return is_down(cluster, other, leader); }, 2500ms));
    CHECK(leader_of(cluster, other) < 5);
    CHECK(read(cluster, other, key) == "v");
    // The cluster map can change again: a node can join.
    const std::size_t joiner = cluster.add_node();
    CHECK_FALSE(cluster.join_and_wait(joiner, other));
  }
}

TEST_CASE("a join that begins while the leader is being replaced ends soon after the old leader is marked down") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 5, .seed = seed, .node = kOneCopy}};
    const std::size_t leader = leader_of(cluster, 1);
    const std::size_t other = leader == 0 ? 1 : 0;
    const std::size_t joiner = cluster.add_node();
    cluster.crash(leader);
    REQUIRE(cluster.run_until([&] { return leader_of(cluster, other) < 5; }, 2500ms));
    const auto began = cluster.timeline().now();
    CHECK_FALSE(cluster.join_and_wait(joiner, other));
    CHECK(cluster.timeline().now() - began < 2500ms);
  }
}

TEST_CASE("a crashed member is marked down when its lease has ended, and not before") {
  Cluster cluster{{.nodes = 3, .node = kOneCopy}};
  cluster.run_for(1s);
  const std::size_t crashed = leader_of(cluster, 0) == 2 ? 1 : 2;
  const auto began = cluster.timeline().now();
  cluster.crash(crashed);
  REQUIRE(cluster.run_until([&] { return is_down(cluster, 0, crashed); }, 2s));
  const auto took = cluster.timeline().now() - began;
  CHECK(took > 700ms);
  CHECK(took < 1200ms);
}

TEST_CASE("the partitions of a paused member are not served, and are served again when it resumes") {
  Cluster cluster{{.nodes = 3, .node = kOneCopy}};
  const std::string key = key_of(cluster, 2);
  cluster.table(2).put(key, "v");
  cluster.pause(2);
  REQUIRE(cluster.run_until([&] { return is_down(cluster, 0, 2); }, 4s));
  const auto status = cluster.node(0).status();
  CHECK(status.unserved == 64 - status.healthy);
  CHECK(status.unserved > 20);
  std::error_code error;
  static_cast<void>(cluster.table(0).get(key, error));
  CHECK(error == Errc::not_applied);
  static_cast<void>(cluster.table(0).put(key, "other", error));
  CHECK(error == Errc::not_applied);
  cluster.resume(2);
  REQUIRE(cluster.run_until([&] { return state_of(cluster, 0, 2) == NodeState::active; }, 4s));
  CHECK(read(cluster, 0, key) == "v");
  REQUIRE(cluster.run_until([&] { return trouble(cluster, {0, 1, 2}).empty(); }, 10s));
}

TEST_CASE("when a member is forgotten its entries are lost, and its partitions begin again empty") {
  Cluster cluster{{.nodes = 4, .node = kOneCopy}};
  scenario::fill(cluster, 0, "k", 200);
  const std::string lost = key_of(cluster, 3);
  cluster.crash(3);
  REQUIRE(cluster.run_until([&] { return is_down(cluster, 0, 3); }, 4s));
  CHECK(wait(cluster, cluster.forget(0, "node9")).code == Errc::invalid_argument);
  CHECK(wait(cluster, cluster.forget(0, "node1")).code == Errc::conflict);
  const dht::Status refused = wait(cluster, cluster.forget(0, "node3"));
  CHECK(refused.code == Errc::conflict);
  CHECK(refused.message.find("last current copy") != std::string::npos);
  REQUIRE(is_down(cluster, 0, 3));
  REQUIRE_FALSE(wait(cluster, cluster.force_forget(0, "node3")));
  CHECK(read(cluster, 1, lost) == "nothing");
  CHECK_NOTHROW(cluster.table(1).put(lost, "new"));
  CHECK(read(cluster, 2, lost) == "new");
  REQUIRE(cluster.run_until([&] { return trouble(cluster, {0, 1, 2}).empty(); }, 10s));
}

TEST_CASE("several members can be forgotten at the same time, and the same one twice") {
  Cluster cluster{{.nodes = 5, .node = kOneCopy}};
  for (const std::size_t crashed : {3u, 4u})
    cluster.crash(crashed);
  REQUIRE(cluster.run_until([&] { return is_down(cluster, 1, 3) && is_down(cluster, 1, 4); }, 4s));
  const PendingStatus first = cluster.force_forget(1, "node3");
  const PendingStatus other = cluster.force_forget(1, "node4");
  const PendingStatus again = cluster.force_forget(1, "node3");
  for (const PendingStatus& forgotten : {first, other, again})
    CHECK_FALSE(wait(cluster, forgotten));
  CHECK(cluster.node(1).status().map->nodes.size() == 3);
  REQUIRE(cluster.run_until([&] { return trouble(cluster, {0, 1, 2}).empty(); }, 10s));
}

TEST_CASE("a member that is forgotten while it is paused refuses clients, and brings no old value back") {
  Cluster cluster{{.nodes = 3, .node = kOneCopy}};
  const std::string key = key_of(cluster, 2);
  cluster.table(2).put(key, "v");
  cluster.pause(2);
  REQUIRE(cluster.run_until([&] { return is_down(cluster, 0, 2); }, 4s));
  REQUIRE_FALSE(wait(cluster, cluster.force_forget(0, "node2")));
  cluster.table(0).put(key, "new");
  cluster.resume(2);
  REQUIRE(cluster.run_until([&] { return cluster.node(2).status().map->nodes.size() == 1; }, 10s));
  std::error_code error;
  cluster.table(2).get(key, error);
  CHECK(error == Errc::no_cluster);
  CHECK(read(cluster, 0, key) == "new");
  REQUIRE_FALSE(cluster.join_and_wait(2, 0));
  CHECK(read(cluster, 2, key) == "new");
  CHECK(trouble(cluster, {0, 1, 2}) == "");
}

TEST_CASE("a process that restarts under its name can join as soon as the lease of the old process has ended") {
  Cluster cluster{{.nodes = 3, .node = kOneCopy}};
  cluster.run_for(1s);
  const auto began = cluster.timeline().now();
  cluster.crash(2);
  cluster.restart(2);
  REQUIRE_FALSE(cluster.join_and_wait(2, 0));
  CHECK(cluster.timeline().now() - began < 2s);
  CHECK(!wait(cluster, cluster.force_forget(0, "node2")));
  REQUIRE(cluster.run_until([&] { return trouble(cluster, {0, 1, 2}).empty(); }, 10s));
}

TEST_CASE("a minority that is cut off refuses requests, and comes back when the links work again") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 5, .seed = seed, .node = kOneCopy}};
    const std::string key = key_of(cluster, 0);
    cluster.table(0).put(key, "v");
    for (const std::size_t a : {0u, 1u}) {
      for (const std::size_t b : {2u, 3u, 4u})
        cluster.network().cut(cluster.address(a), cluster.address(b));
    }
    REQUIRE(cluster.run_until([&] { return is_down(cluster, 2, 0) && is_down(cluster, 2, 1); }, 5s));
    CHECK_FALSE(cluster.node(0).status().ready);
    CHECK_FALSE(cluster.node(1).status().ready);
    std::error_code error;
    static_cast<void>(cluster.table(0).get(key, error));
    CHECK(error == Errc::not_applied);
    CHECK(cluster.node(3).status().ready);
    cluster.network().heal();
    REQUIRE(cluster.run_until([&] { return trouble(cluster, {0, 1, 2, 3, 4}).empty(); }, 20s));
    CHECK(read(cluster, 4, key) == "v");
  }
}

TEST_CASE("a node that cannot hear the leader loses its lease, even if the leader hears the node") {
  Cluster cluster{{.nodes = 3, .node = kOneCopy}};
  const std::size_t leader = leader_of(cluster, 0);
  const std::size_t deaf = (leader + 1) % 3;
  cluster.network().cut_one_way(cluster.address(leader), cluster.address(deaf));
  REQUIRE(cluster.run_until([&] { return is_down(cluster, leader, deaf); }, 8s));
  CHECK_FALSE(cluster.node(deaf).status().ready);
  cluster.network().heal();
  REQUIRE(cluster.run_until([&] { return trouble(cluster, {0, 1, 2}).empty(); }, 20s));
}

TEST_CASE("after a majority is lost, one survivor is recovered by force and the others follow by themselves") {
  Cluster cluster{{.nodes = 5, .node = kOneCopy}};
  scenario::fill(cluster, 0, "k", 300);
  std::vector<std::string> kept;
  for (const std::size_t survivor : {3u, 4u}) {
    for (std::string& key : scenario::listed_keys(cluster, survivor))
      kept.push_back(std::move(key));
  }
  CHECK(wait(cluster, cluster.recover(3)).code == Errc::conflict);
  for (const std::size_t i : {0u, 1u, 2u})
    cluster.crash(i);
  cluster.run_for(2s);
  CHECK_FALSE(cluster.node(3).status().ready);
  std::error_code error;
  // One key of this survivor, and one of the other survivor, which has no lease either.
  for (const std::string& key : {kept.front(), kept.back()}) {
    static_cast<void>(cluster.table(3).put(key, "x", error));
    CHECK(error == Errc::not_applied);
  }
  REQUIRE_FALSE(wait(cluster, cluster.recover(3)));
  REQUIRE(cluster.run_until([&] { return cluster.node(3).is_ready() && cluster.node(4).is_ready(); }, 10s));
  for (const std::string& key : kept)
    CHECK(read(cluster, 3, key) == "v");
  const dht::Status forgotten = wait(cluster, cluster.force_forget(4, "node0,node1,node2"));
  REQUIRE_FALSE(forgotten);
  CHECK(forgotten.message.find("begin empty") != std::string::npos);
  REQUIRE(cluster.run_until([&] { return trouble(cluster, {3, 4}).empty(); }, 10s));
  for (const std::string& key : kept)
    CHECK(read(cluster, 4, key) == "v");
}

/// Puts a key and erases it again, so that no entry has the version of the put. Returns this version.
dht::Version version_of_erased(Cluster& cluster, std::size_t node, const std::string& key) {
  const dht::Version version = cluster.table(node).put(key, "v").version;
  cluster.table(node).erase(key);
  return version;
}

TEST_CASE("versions never decrease when a node goes on alone, even if the clocks were ahead before") {
  constexpr int kKeys = 50;
  Cluster cluster{{.nodes = 3, .node = {.partitions = 64, .replicas = 2, .refuse_after_leave = false}}};
  for (const std::size_t i : {0u, 1u, 2u})
    cluster.scheduler(i).set_wall_offset(30s);
  std::vector<dht::Version> before;
  for (int i = 0; i < kKeys; ++i)
    before.push_back(version_of_erased(cluster, 0, std::to_string(i)));
  for (const std::size_t i : {0u, 1u, 2u})
    cluster.scheduler(i).set_wall_offset(0s);
  std::vector<bool> was_primary;
  SUBCASE("after a forced recovery, with copies of some partitions and not of others") {
    cluster.crash(0);
    cluster.crash(1);
    cluster.run_for(2s);
    REQUIRE_FALSE(wait(cluster, cluster.recover(2)));
    REQUIRE_FALSE(wait(cluster, cluster.force_forget(2, "node0,node1")));
    was_primary.assign(kKeys, true);
  }
  SUBCASE("after a leave, for the partitions that it was primary for") {
    for (int i = 0; i < kKeys; ++i)
      was_primary.push_back(is_primary(cluster, 2, std::to_string(i)));
    REQUIRE_FALSE(cluster.leave_and_wait(2));
  }
  int compared = 0;
  for (std::size_t i = 0; i < kKeys; ++i) {
    if (!was_primary[i]) continue;
    CAPTURE(i);
    CHECK(version_of_erased(cluster, 2, std::to_string(i)) > before[i]);
    ++compared;
  }
  CHECK(compared > 5);
}

TEST_CASE("a paused leader that resumes follows the new leader") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 3, .seed = seed, .node = kOneCopy}};
    const std::size_t leader = leader_of(cluster, 0);
    const std::size_t other = (leader + 1) % 3;
    cluster.pause(leader);
    REQUIRE(cluster.run_until([&] { return is_down(cluster, other, leader); }, 4s));
    cluster.resume(leader);
    REQUIRE(cluster.run_until([&] { return trouble(cluster, {0, 1, 2}).empty(); }, 10s));
    CHECK(leader_of(cluster, leader) != leader);
  }
}

TEST_CASE("a member that is cut off while all members that it knew leave is found by the new members") {
  Cluster cluster{{.nodes = 2}};
  scenario::fill(cluster, 0, "k", 100);
  const std::size_t comer = cluster.add_node();
  for (const std::size_t other : {std::size_t{0}, comer})
    cluster.network().cut(cluster.address(other), cluster.address(1));
  REQUIRE(cluster.run_until([&] { return is_down(cluster, 0, 1); }, 4s));
  REQUIRE_FALSE(cluster.join_and_wait(comer, 0));
  REQUIRE_FALSE(cluster.leave_and_wait(0));
  cluster.crash(0, MemoryNetwork::Crash::machine);
  cluster.run_for(1min);
  cluster.network().heal();
  REQUIRE(cluster.run_until([&] { return cluster.node(1).is_ready(); }, 10s));
  CHECK(cluster.node(1).status().map->leader == cluster.node(comer).id());
  CHECK(read(cluster, 1, "k7") == "v");
}

}  // namespace
