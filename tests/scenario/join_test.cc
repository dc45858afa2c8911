// Joins: how two tables become one, clients during a join, and several joins at once.

#include <chrono>
#include <map>
#include <string>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/testing/cluster.h>

#include "../seeds.h"
#include "support/cluster_checks.h"
#include "support/workload.h"

namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;
using scenario::check_quiet;
using scenario::read;
using scenario::trouble;
using scenario::Workload;

TEST_CASE("as soon as a join has returned, every member's status shows every partition served") {
  Cluster cluster{{.nodes = 1}};
  for (std::size_t joiner = 1; joiner < 6; ++joiner) {
    REQUIRE(cluster.add_node() == joiner);
    REQUIRE_FALSE(cluster.join_and_wait(joiner, joiner - 1));
    for (std::size_t i = 0; i <= joiner; ++i) {
      CAPTURE(i);
      const dht::NodeStatus status = cluster.node(i).status();
      CHECK(status.healthy == 64);
      CHECK(status.unserved == 0);
      CHECK(status.ready);
    }
  }
}

TEST_CASE("a join waits for moves that take longer than join_step_timeout") {
  Cluster cluster{
      {.nodes = 1, .node = {.partitions = 64, .lease = 800ms, .join_step_timeout = 100ms, .max_moves_per_node = 1}}};
  const std::size_t joiner = cluster.add_node();
  const dht::Instant begun = cluster.timeline().now();
  REQUIRE_FALSE(cluster.join_and_wait(joiner, 0));
  CHECK(cluster.timeline().now() - begun > 400ms);
  CHECK(cluster.node(joiner).status().moving == 0);
  CHECK(trouble(cluster, {0, joiner}) == "");
}

TEST_CASE("a node is refused at once if members cannot connect to the address that it advertises, and is told why") {
  for (const char* advertised : {"localhost:9876", "node1:9876"}) {
    CAPTURE(advertised);
    Cluster cluster{{.nodes = 2}};
    REQUIRE_FALSE(cluster.join_and_wait(1, 0));
    const std::size_t joiner = cluster.add_node({.advertise = advertised, .partitions = 64});
    const dht::Instant begun = cluster.timeline().now();
    const dht::Status refused = cluster.join_and_wait(joiner, 0);
    CHECK(refused.code == dht::Errc::conflict);
    CHECK_MESSAGE(refused.message.find("--advertise") != std::string::npos, refused.message);
    CHECK(refused.message.find(advertised) != std::string::npos);
    CHECK(cluster.timeline().now() - begun < 1s);
    CHECK(cluster.node(0).map()->nodes.size() == 2);
  }
}

TEST_CASE("a node joins the cluster of its peer, not that of another node at the address that the peer advertises") {
  Cluster cluster{{.nodes = 2}};
  const std::size_t peer = cluster.add_node({.advertise = "node0:9876", .partitions = 64});
  const dht::Status refused = cluster.join_and_wait(1, peer);
  REQUIRE(refused);
  CHECK_MESSAGE(refused.message.find("--advertise") != std::string::npos, refused.message);
  CHECK(cluster.node(0).map()->nodes.size() == 2);
}

TEST_CASE("a member stays in its cluster if the other cluster would refuse it, or cannot be reached") {
  Cluster cluster{{.nodes = 2}};
  REQUIRE_FALSE(cluster.join_and_wait(1, 0));
  const dht::NodeOptions others[] = {{.name = "node1", .partitions = 64},
                                     {.partitions = 32},
                                     {.advertise = "nowhere:9876", .partitions = 64},
                                     {.advertise = "node0:9876", .partitions = 64}};
  for (const dht::NodeOptions& other : others) {
    const std::size_t peer = cluster.add_node(other);
    const dht::Status refused = cluster.join_and_wait(1, peer);
    REQUIRE(refused);
    CHECK_MESSAGE(refused.message.find("Nothing is lost: this node goes on as before") != std::string::npos,
                  refused.message);
    CHECK(cluster.node(0).map()->nodes.size() == 2);
    CHECK(cluster.node(1).map()->cluster == cluster.node(0).map()->cluster);
  }
}

TEST_CASE("a node joins only if it can connect to every living member") {
  Cluster cluster{{.nodes = 2}};
  REQUIRE_FALSE(cluster.join_and_wait(1, 0));
  const std::size_t joiner = cluster.add_node();
  cluster.network().cut(cluster.address(joiner), cluster.address(1));
  const dht::Status refused = cluster.join_and_wait(joiner, 0);
  REQUIRE(refused);
  CHECK_MESSAGE(refused.message.find("cannot connect to node1") != std::string::npos, refused.message);
  CHECK(cluster.node(0).map()->nodes.size() == 2);
  cluster.network().heal();
  REQUIRE_FALSE(cluster.join_and_wait(joiner, 0));
  cluster.crash(1);
  const std::size_t next = cluster.add_node();
  REQUIRE_FALSE(cluster.join_and_wait(next, 0));
}

TEST_CASE("a join merges two tables, and both nodes have all entries") {
  Cluster cluster{{.nodes = 1}};
  const std::size_t joiner = cluster.add_node();
  for (int i = 0; i < 200; ++i)
    cluster.table(0).put("host-" + std::to_string(i), "h");
  for (int i = 0; i < 200; ++i)
    cluster.table(joiner).put("joiner-" + std::to_string(i), "j");
  REQUIRE_FALSE(cluster.join_and_wait(joiner, 0));
  for (const std::size_t node : {std::size_t{0}, joiner}) {
    for (int i = 0; i < 200; ++i) {
      CHECK(read(cluster, node, "host-" + std::to_string(i)) == "h");
      CHECK(read(cluster, node, "joiner-" + std::to_string(i)) == "j");
    }
  }
  CHECK(trouble(cluster, {0, joiner}) == "");
  CHECK(scenario::listed_keys(cluster, 0).size() + scenario::listed_keys(cluster, joiner).size() == 400);
}

TEST_CASE("in a forced join the newer version wins, whichever side it is on") {
  Cluster cluster{{.nodes = 1}};
  const std::size_t joiner = cluster.add_node();
  cluster.table(0).put("newer here", "old");
  cluster.table(joiner).put("newer there", "old");
  cluster.run_for(10ms);
  cluster.table(joiner).put("newer here", "new");
  cluster.table(0).put("newer there", "new");
  const auto join = cluster.join(joiner, "node0:9876", dht::JoinGoal::one_peer_by_force);
  REQUIRE(cluster.run_until([&] { return join.is_done(); }));
  REQUIRE_FALSE(join.status());
  CHECK(read(cluster, 0, "newer here") == "new");
  CHECK(read(cluster, joiner, "newer there") == "new");
}

TEST_CASE("when a join returns, every member sees the new node and every key at once") {
  Cluster cluster{{.nodes = 1}};
  std::vector<std::size_t> nodes{0};
  for (int round = 1; round < 10; ++round) {
    const std::size_t joiner = cluster.add_node();
    cluster.table(joiner).put("of-" + std::to_string(joiner), "v");
    REQUIRE_FALSE(cluster.join_and_wait(joiner, 0));
    nodes.push_back(joiner);
    CHECK(trouble(cluster, nodes) == "");
    for (const std::size_t node : nodes) {
      CHECK(cluster.node(node).peers().size() == nodes.size());
      for (const std::size_t other : nodes) {
        if (other != 0) CHECK(read(cluster, node, "of-" + std::to_string(other)) == "v");
      }
    }
  }
}

TEST_CASE("clients on both sides work through a join without an error or a wrong answer") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 2, .seed = seed}};
    const std::size_t joiner = cluster.add_node();
    Workload host_clients(cluster, {0, 1}, {.seed = seed, .prefix = "host"});
    Workload joiner_clients(cluster, {joiner}, {.seed = seed, .prefix = "joiner"});
    host_clients.begin();
    joiner_clients.begin();
    cluster.run_for(100ms);
    REQUIRE_FALSE(cluster.join_and_wait(joiner, seed % 2));
    host_clients.use({0, 1, joiner});
    joiner_clients.use({0, 1, joiner});
    cluster.run_for(100ms);
    host_clients.finish();
    joiner_clients.finish();
    host_clients.check_everything({0, 1, joiner});
    joiner_clients.check_everything({0, 1, joiner});
    check_quiet(host_clients);
    check_quiet(joiner_clients);
    CHECK(trouble(cluster, {0, 1, joiner}) == "");
    CHECK(host_clients.operations() > 200);
  }
}

TEST_CASE("a key that the joiner's clients delete while it joins does not come back") {
  // Each seed deletes at a different moment during the copy.
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(40); ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 1, .seed = seed}};
    const std::size_t joiner = cluster.add_node();
    for (int i = 0; i < 100; ++i)
      cluster.table(joiner).put("k" + std::to_string(i), "v");
    const auto join = cluster.join(joiner, 0);
    cluster.run_for(std::chrono::microseconds(seed * 200));
    int erased = 0;
    for (int i = 0; i < 100; i += 2) {
      cluster.table(joiner).erase("k" + std::to_string(i),
                                  [&](std::error_code error, dht::WriteResult) { erased += !error; });
    }
    REQUIRE(cluster.run_until([&] { return join.is_done() && erased == 50; }));
    REQUIRE_FALSE(join.status());
    for (int i = 0; i < 100; ++i)
      CHECK(read(cluster, 0, "k" + std::to_string(i)) == (i % 2 == 0 ? "nothing" : "v"));
  }
}

TEST_CASE("keys that change while a large table is copied have their last value after the join") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 1, .seed = seed}};
    const std::size_t joiner = cluster.add_node();
    const std::string large(8192, 'x');
    for (int i = 0; i < 2500; ++i)
      cluster.table(joiner).put("large" + std::to_string(i), large);
    Workload clients(cluster, {joiner}, {.clients = 20, .seed = seed, .pause_max = 100us});
    clients.begin();
    REQUIRE_FALSE(cluster.join_and_wait(joiner, 0));
    clients.finish();
    clients.check_everything({0, joiner});
    check_quiet(clients);
    CHECK(clients.operations() > 200);
  }
}

TEST_CASE("a join succeeds although the leader leaves meanwhile, and the joiner's clients see no error") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(60); ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 3, .seed = seed}};
    const std::size_t joiner = cluster.add_node();
    for (int i = 0; i < 2000; ++i)
      cluster.table(joiner).put("k" + std::to_string(i), "v");
    Workload clients(cluster, {joiner}, {.clients = 3, .seed = seed});
    clients.begin();
    const auto leave_delay = std::chrono::microseconds(seed * 400);
    const auto join = cluster.join(joiner, 1 + seed % 2);
    cluster.run_for(leave_delay);
    const auto leave = cluster.leave(0);
    REQUIRE(cluster.run_until([&] { return leave.is_done(); }, 60s));
    CHECK_MESSAGE(!leave.status(), leave.status().message);
    cluster.crash(0);
    REQUIRE(cluster.run_until([&] { return join.is_done(); }, 60s));
    CHECK_MESSAGE(!join.status(), join.status().message);
    clients.finish();
    clients.check_everything({1, 2, joiner});
    check_quiet(clients);
    CHECK(trouble(cluster, {1, 2, joiner}) == "");
  }
}

TEST_CASE("a join does not follow a member that leaves meanwhile") {
  for (const bool joins_another : {false, true}) {
    CAPTURE(joins_another);
    Cluster cluster{{.node = {.partitions = 16, .refuse_after_leave = false}}};
    const std::size_t stranger = cluster.add_node();
    const std::size_t joiner = cluster.add_node();
    cluster.table(joiner).put("key", "value");
    // The join repeats its attempts, because it cannot reach each member.
    cluster.network().cut(cluster.address(joiner), cluster.address(1));
    const auto join = cluster.join(joiner, 2);
    cluster.run_for(50ms);
    const dht::Status departure = joins_another ? cluster.join_and_wait(2, stranger) : cluster.leave_and_wait(2);
    REQUIRE_FALSE(departure.code);
    REQUIRE(cluster.run_until([&] { return join.is_done(); }, 1min));
    CHECK_MESSAGE(join.status().message.find("Join through another member") != std::string::npos,
                  join.status().message);
    CHECK(cluster.node(joiner).map()->nodes.size() == 1);
    CHECK(read(cluster, 2, "key") == "nothing");

    cluster.network().heal();
    REQUIRE_FALSE(cluster.join_and_wait(joiner, 0));
    CHECK(read(cluster, 1, "key") == "value");
  }
}

TEST_CASE("the versions of a key that a node has erased grow across its join, and a failover afterwards") {
  for (const std::uint32_t own_partitions : {16U, 4U}) {
    CAPTURE(own_partitions);
    Cluster cluster{{.node = {.partitions = 16}}};
    // A node without settings takes the number of partitions from its former cluster.
    const std::size_t former = cluster.add_node({.partitions = own_partitions});
    const std::size_t joiner = cluster.add_node({.partitions = std::nullopt, .refuse_after_leave = false});
    REQUIRE_FALSE(cluster.join_and_wait(joiner, former));
    REQUIRE_FALSE(cluster.leave_and_wait(joiner));
    cluster.scheduler(joiner).set_wall_offset(50s);
    std::map<std::string, dht::Version> tokens;
    for (int i = 0; i < 32; ++i) {
      const std::string key = "lock" + std::to_string(i);
      tokens[key] = cluster.table(joiner).put(key, "held").version;
      cluster.table(joiner).erase(key);
    }
    REQUIRE_FALSE(cluster.join_and_wait(joiner, 0));
    cluster.crash(1);
    for (const auto& [key, token] : tokens)
      CHECK(cluster.table(0).put(key, "held again", {.deadline = 30s}).version > token);
  }
}

TEST_CASE("the versions of erased keys from a wrong clock do not spread to the cluster") {
  Cluster cluster{{.nodes = 1, .node = {.partitions = 16}}};
  const std::size_t joiner = cluster.add_node();
  cluster.scheduler(joiner).set_wall_offset(24h);
  const dht::Version wrong = cluster.table(joiner).put("lock", "held").version;
  cluster.table(joiner).erase("lock");
  cluster.scheduler(joiner).set_wall_offset(0s);
  REQUIRE_FALSE(cluster.join_and_wait(joiner, 0));
  CHECK(cluster.table(0).put("lock", "held again").version < wrong);
}

TEST_CASE("a joiner does not send a wrong clock to a cluster that may have members of the last release") {
  Cluster cluster{{.nodes = 0}};
  dht::NodeOptions options{.partitions = 16};
  options.keep_protocol = true;
  const std::size_t host = cluster.add_node(options);
  const std::size_t joiner = cluster.add_node(options);
  cluster.scheduler(joiner).set_wall_offset(24h);
  const dht::Version wrong = cluster.table(joiner).put("lock", "held").version;
  cluster.table(joiner).erase("lock");
  // With this wall clock the host would adopt the joiner's clock, as release 0.8.0 does.
  cluster.scheduler(host).set_wall_offset(24h);
  REQUIRE_FALSE(cluster.join_and_wait(joiner, host));
  cluster.scheduler(host).set_wall_offset(0s);
  cluster.scheduler(joiner).set_wall_offset(0s);
  CHECK(cluster.table(host).put("lock", "held again").version < wrong);
}

TEST_CASE("a delete through the joiner does not remove a key that only the other cluster has") {
  Cluster cluster{{.nodes = 1}};
  const std::size_t joiner = cluster.add_node();
  cluster.table(0).put("k", "of the host");
  const auto join = cluster.join(joiner, 0);
  cluster.run_for(1ms);
  cluster.table(joiner).erase("k", [](std::error_code, dht::WriteResult) {});
  REQUIRE(cluster.run_until([&] { return join.is_done(); }));
  CHECK(read(cluster, joiner, "k") == "of the host");
}

TEST_CASE("a join to the node's own cluster, or with a list of only itself, succeeds and changes nothing") {
  Cluster cluster{{.nodes = 2}};
  const auto before = cluster.node(0).status().map->revision;
  CHECK_FALSE(cluster.join_and_wait(1, 0));
  const auto alone = cluster.join(1, to_string(cluster.address(1)));
  REQUIRE(cluster.run_until([&] { return alone.is_done(); }));
  CHECK_FALSE(alone.status());
  CHECK(cluster.node(0).status().map->revision == before);
}

TEST_CASE("two nodes that join each other become one cluster, and both calls succeed") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(50); ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 1, .seed = seed}};
    const std::size_t other = cluster.add_node();
    cluster.table(0).put("a", "1");
    cluster.table(other).put("b", "2");
    const auto there = cluster.join(0, other);
    const auto here = cluster.join(other, 0);
    REQUIRE(cluster.run_until([&] { return there.is_done() && here.is_done(); }, 60s));
    CHECK_FALSE(there.status());
    CHECK_FALSE(here.status());
    CHECK(trouble(cluster, {0, other}) == "");
    CHECK(read(cluster, 0, "b") == "2");
    CHECK(read(cluster, other, "a") == "1");
  }
}

TEST_CASE("a member that joins another cluster leaves the first and brings the entries that it was primary for") {
  Cluster cluster{{.nodes = 3}};
  for (int i = 0; i < 90; ++i)
    cluster.table(0).put("first-" + std::to_string(i), "1");
  const std::size_t other = cluster.add_node();
  for (int i = 0; i < 90; ++i)
    cluster.table(other).put("second-" + std::to_string(i), "2");
  const auto brought = scenario::listed_keys(cluster, 2);
  REQUIRE_FALSE(cluster.join_and_wait(2, other));
  CHECK(trouble(cluster, {0, 1}) == "");
  CHECK(trouble(cluster, {2, other}) == "");
  for (int i = 0; i < 90; ++i) {
    CHECK(read(cluster, 0, "first-" + std::to_string(i)) == "1");
    CHECK(read(cluster, 1, "second-" + std::to_string(i)) == "nothing");
    CHECK(read(cluster, 2, "second-" + std::to_string(i)) == "2");
  }
  for (const std::string& key : brought)
    CHECK(read(cluster, other, key) == "1");
}

TEST_CASE("the leader of one cluster can join another") {
  Cluster cluster{{.nodes = 3}};
  cluster.table(0).put("k", "v");
  const std::size_t other = cluster.add_node();
  REQUIRE_FALSE(cluster.join_and_wait(0, other));
  CHECK(trouble(cluster, {1, 2}) == "");
  CHECK(trouble(cluster, {0, other}) == "");
  CHECK(read(cluster, 1, "k") == "v");
}

TEST_CASE("two nodes can join at the same time") {
  Cluster cluster{{.nodes = 1}};
  const std::size_t first = cluster.add_node();
  const std::size_t second = cluster.add_node();
  const auto a = cluster.join(first, 0);
  const auto b = cluster.join(second, 0);
  REQUIRE(cluster.run_until([&] { return a.is_done() && b.is_done(); }, 60s));
  CHECK_FALSE(a.status());
  CHECK_FALSE(b.status());
  CHECK(trouble(cluster, {0, first, second}) == "");
}

TEST_CASE("ten idle nodes join one after the other in under five seconds together") {
  Cluster cluster{{.nodes = 1, .node = {}}};
  const auto begin = cluster.timeline().now();
  for (int i = 0; i < 9; ++i)
    REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 0));
  CHECK(cluster.timeline().now() - begin < 5s);
}

}  // namespace
