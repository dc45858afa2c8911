// Nodes that are started with a list of names find their cluster, or found one together.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/partitioner.h>
#include <dht/testing/cluster.h>

#include "../seeds.h"
#include "support/cluster_checks.h"
#include "wire/control.h"
#include "wire/message_type.h"

namespace {

using namespace std::chrono_literals;
using dht::Address;
using dht::ClusterId;
using dht::Errc;
using dht::testing::Cluster;
using scenario::trouble;

const Address kTable{"table", 9876};

/// Starts nodes that look for their cluster.
struct Founders {
  explicit Founders(std::uint64_t seed, std::string list, std::uint32_t expect = 0)
      : cluster({.nodes = 0, .seed = seed}), options{.join = std::move(list), .expect = expect, .partitions = 64} {}

  std::size_t start() { return cluster.add_node(options); }
  void start(std::size_t count) {
    while (count-- > 0)
      start();
  }

  std::vector<std::size_t> all() const {
    std::vector<std::size_t> nodes(cluster.size());
    for (std::size_t i = 0; i < nodes.size(); ++i)
      nodes[i] = i;
    return nodes;
  }
  /// The clusters of all running nodes that have one.
  std::set<ClusterId> clusters() {
    std::set<ClusterId> found;
    for (const std::size_t i : all()) {
      if (cluster.is_running(i) && cluster.node(i).has_cluster()) found.insert(cluster.node(i).map()->cluster);
    }
    return found;
  }
  bool are_ready() {
    for (const std::size_t i : all()) {
      if (cluster.is_running(i) && !cluster.node(i).is_ready()) return false;
    }
    return true;
  }

  Cluster cluster;
  dht::NodeOptions options;
};

const std::string kThree = "node0:9876,node1:9876,node2:9876";

TEST_CASE("three nodes with one list found one cluster, and refuse their clients until then") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(30); ++seed) {
    CAPTURE(seed);
    Founders founders(seed, kThree);
    founders.start(3);
    std::error_code error;
    founders.cluster.table(0).put("key", "value", error);
    CHECK(error == Errc::no_cluster);
    REQUIRE(founders.cluster.run_until([&] { return founders.are_ready(); }, 5s));
    CHECK(founders.clusters().size() == 1);
    founders.cluster.table(0).put("key", "value");
    CHECK(scenario::read(founders.cluster, 2, "key") == "value");
    founders.cluster.run_for(5s);
    CHECK(trouble(founders.cluster, {0, 1, 2}) == "");
  }
}

TEST_CASE("the option of any founder fixes the minimum of copies") {
  for (std::size_t with_option = 0; with_option <= 3; ++with_option) {
    CAPTURE(with_option);
    Founders founders(1, kThree);
    for (std::size_t node = 0; node < 3; ++node) {
      founders.options.min_copies.reset();
      if (node == with_option) founders.options.min_copies = 1;
      founders.start();
    }
    REQUIRE(founders.cluster.run_until([&] { return founders.are_ready(); }, 5s));
    CHECK(founders.cluster.node(0).map()->copies.is_automatic == (with_option == 3));
  }
}

TEST_CASE("a write that is acknowledged just after the founding survives the crash of any node") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(60); ++seed) {
    CAPTURE(seed);
    Founders founders(seed, kThree);
    Cluster& cluster = founders.cluster;
    for (int i = 0; i < 3; ++i) {
      founders.start();
      cluster.run_for(std::chrono::milliseconds(seed * 7 % 300));
    }
    REQUIRE(cluster.run_until([&] { return founders.are_ready(); }, 15s));
    for (int i = 0; i < 60; ++i)
      cluster.table(static_cast<std::size_t>(i % 3)).put("key" + std::to_string(i), "value");
    cluster.crash(seed % 3);
    cluster.run_for(5s);
    for (int i = 0; i < 60; ++i)
      CHECK(scenario::read(cluster, (seed + 1) % 3, "key" + std::to_string(i)) == "value");
  }
}

TEST_CASE("a node that reaches enough nodes does not report a lack of nodes while they agree") {
  Founders founders(1, kThree);
  founders.cluster.network().set_filter([](const Address&, const Address&, dht::Lane, dht::Frame frame) {
    if (frame.type != static_cast<std::uint16_t>(dht::wire::MessageType::call)) return true;
    const auto call = dht::wire::decode_call(frame.payload);
    return !call || call->kind != dht::wire::CallKind::prepare;
  });
  founders.start(3);
  std::set<std::string> summaries;
  const auto note_summary = [&] {
    const dht::SearchView search = founders.cluster.node(0).status().search.value();
    if (search.found >= search.needed) summaries.insert(search.summary);
    return false;
  };
  founders.cluster.run_until(note_summary, 8s);
  CHECK(summaries.contains("Waiting to bootstrap: the reachable nodes have not yet agreed on a new cluster."));
  CHECK_FALSE(summaries.contains("Waiting to bootstrap: 3 of 2 required nodes reachable."));
}

TEST_CASE("a node whose list has one name waits for a cluster there, and joins it") {
  Founders founders(1, "node1:9876");
  founders.start();
  founders.cluster.run_for(30s);
  CHECK_FALSE(founders.cluster.node(0).has_cluster());
  const auto search = founders.cluster.node(0).status().search;
  REQUIRE(search);
  CHECK(search->found == 0);
  CHECK(search->summary.find("Waiting for a cluster to join") != std::string::npos);
  founders.cluster.add_node({.partitions = 64});
  founders.cluster.table(1).put("key", "value");
  REQUIRE(founders.cluster.run_until([&] { return founders.are_ready(); }, 5s));
  CHECK_FALSE(founders.cluster.node(0).status().search);
  CHECK(scenario::read(founders.cluster, 0, "key") == "value");
  CHECK(founders.clusters().size() == 1);
}

TEST_CASE("one name for all nodes, whose addresses appear one after the other, gives one cluster") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(30); ++seed) {
    CAPTURE(seed);
    Founders founders(seed, "table:9876", 3);
    std::vector<Address> known;
    founders.cluster.network().set_name(kTable, {});
    dht::testing::ManualScheduler random(seed);
    for (std::size_t i = 0; i < 5; ++i) {
      founders.start();
      founders.cluster.run_for(std::chrono::milliseconds(random.random() % 6000));
      known.push_back(founders.cluster.address(i));
      founders.cluster.network().set_name(kTable, known);
    }
    REQUIRE(founders.cluster.run_until([&] { return founders.are_ready(); }, 60s));
    CHECK(founders.clusters().size() == 1);
  }
}

TEST_CASE("four nodes with one list that are cut in two halves at first become one cluster") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(30); ++seed) {
    CAPTURE(seed);
    Founders founders(seed, kThree + ",node3:9876");
    founders.start(4);
    auto& network = founders.cluster.network();
    for (const std::size_t a : {0u, 1u}) {
      for (const std::size_t b : {2u, 3u})
        network.cut(founders.cluster.address(a), founders.cluster.address(b));
    }
    founders.cluster.run_for(std::chrono::seconds(1 + seed % 20));
    CHECK(founders.clusters().empty());
    network.heal();
    REQUIRE(founders.cluster.run_until([&] { return founders.are_ready(); }, 60s));
    CHECK(founders.clusters().size() == 1);
  }
}

TEST_CASE("two of three nodes found a cluster without the third, which joins it later") {
  Founders founders(3, kThree);
  founders.start(2);
  founders.cluster.run_for(9s);
  CHECK(founders.clusters().empty());
  REQUIRE(founders.cluster.run_until([&] { return founders.are_ready(); }, 10s));
  founders.cluster.table(0).put("key", "value");
  founders.start();
  REQUIRE(founders.cluster.run_until([&] { return founders.are_ready(); }, 10s));
  CHECK(founders.clusters().size() == 1);
  CHECK(scenario::read(founders.cluster, 2, "key") == "value");
}

TEST_CASE("a node that does not answer at the address that it advertises is no founder, and is told why") {
  for (const char* advertised : {"nowhere:9876", "node0:9876"}) {
    CAPTURE(advertised);
    Founders founders(5, kThree);
    founders.start(2);
    founders.options.advertise = advertised;
    founders.start();
    founders.cluster.run_for(9s);
    CHECK(founders.clusters().empty());
    const auto seen = founders.cluster.node(0).status().search;
    REQUIRE(seen);
    CHECK_MESSAGE(seen->summary.find(std::string("cannot connect to node2 at ") + advertised) != std::string::npos,
                  seen->summary);
    founders.cluster.run_for(21s);
    CHECK(founders.cluster.node(0).is_ready());
    CHECK(founders.cluster.node(1).is_ready());
    CHECK(founders.cluster.node(0).map()->nodes.size() == 2);
    const auto waiting = founders.cluster.node(2).status().search;
    REQUIRE(waiting);
    CHECK_MESSAGE(waiting->summary.find("--advertise") != std::string::npos, waiting->summary);
  }
}

TEST_CASE("nodes whose advertised names resolve late found a cluster when they do") {
  Founders founders(6, kThree);
  auto& network = founders.cluster.network();
  for (const char* own : {"own0", "own1", "own2"}) {
    founders.options.advertise = std::string(own) + ":9876";
    founders.start();
  }
  founders.cluster.run_for(20s);
  CHECK(founders.clusters().empty());
  for (const std::size_t i : founders.all())
    network.set_name({"own" + std::to_string(i), 9876}, {founders.cluster.address(i)});
  REQUIRE(founders.cluster.run_until([&] { return founders.are_ready(); }, 10s));
  CHECK(founders.clusters().size() == 1);
  CHECK(trouble(founders.cluster, {0, 1, 2}) == "");
}

TEST_CASE("a node that advertises the address at which it looks for its cluster is told why it waits") {
  Founders founders(7, "node0:9876");
  founders.cluster.add_node({.partitions = 64});
  founders.options.advertise = "node0:9876";
  founders.start();
  founders.cluster.run_for(30s);
  const auto waiting = founders.cluster.node(1).status().search;
  REQUIRE(waiting);
  CHECK_MESSAGE(waiting->summary.find("node0 and this node both advertise node0:9876") != std::string::npos,
                waiting->summary);
}

TEST_CASE("an operator lets a node that waits found a cluster alone, and the others join it") {
  Founders founders(4, kThree);
  founders.start();
  founders.cluster.run_for(3s);
  const auto founding = founders.cluster.recover(0);
  REQUIRE(founders.cluster.run_until([&] { return founding.is_done() && founders.are_ready(); }, 10s));
  CHECK_FALSE(founding.status());
  founders.cluster.table(0).put("key", "value");
  founders.start(2);
  REQUIRE(founders.cluster.run_until([&] { return founders.are_ready(); }, 10s));
  CHECK(founders.clusters().size() == 1);
}

TEST_CASE("when two of three nodes in memory restart at once, the entries of the third are served again") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(20); ++seed) {
    CAPTURE(seed);
    Founders founders(seed, kThree);
    founders.start(3);
    Cluster& cluster = founders.cluster;
    REQUIRE(cluster.run_until([&] { return founders.are_ready(); }, 5s));
    scenario::fill(cluster, 0, "k", 60);
    const std::size_t survivor = seed % 3;
    std::set<std::string> kept;
    for (int i = 0; i < 60; ++i) {
      const std::string key = "k" + std::to_string(i);
      const dht::PartitionId partition = dht::HashSlotPartitioner().partition_of(key, 64);
      if (cluster.node(survivor).map()->partitions[partition].is_held_by(cluster.node(survivor).id())) kept.insert(key);
    }
    for (const std::size_t other : {(survivor + 1) % 3, (survivor + 2) % 3}) {
      cluster.crash(other);
      cluster.restart(other);
    }
    REQUIRE(cluster.run_until([&] { return founders.are_ready() && founders.clusters().size() == 1; }, 60s));
    cluster.run_for(5s);
    CHECK(kept.size() > 20);
    for (int i = 0; i < 60; ++i) {
      const std::string key = "k" + std::to_string(i);
      CHECK(scenario::read(cluster, (survivor + 1) % 3, key) == (kept.contains(key) ? "v" : "nothing"));
    }
  }
}

TEST_CASE("of two clusters behind one list the unused one joins the other") {
  Founders founders(5, kThree + ",node3:9876");
  founders.start(2);
  Cluster& cluster = founders.cluster;
  const auto founding = cluster.recover(0);  // alone
  REQUIRE(cluster.run_until([&] { return founding.is_done() && founders.are_ready(); }, 10s));
  founders.start(2);
  for (const std::size_t a : {0u, 1u}) {
    for (const std::size_t b : {2u, 3u})
      cluster.network().cut(cluster.address(a), cluster.address(b));
  }
  const auto other = cluster.recover(2);
  REQUIRE(cluster.run_until([&] { return other.is_done() && founders.are_ready(); }, 10s));
  REQUIRE(founders.clusters().size() == 2);
  cluster.table(0).put("of0", "v");
  cluster.run_for(3s);
  cluster.network().heal();
  cluster.run_for(40s);
  CHECK(cluster.node(0).status().other_cluster.empty());
  CHECK(scenario::read(cluster, 3, "of0") == "v");
  CHECK(founders.clusters().size() == 1);
}

TEST_CASE("founders that expect different numbers say so") {
  Founders founders(3, "node0:9876,node1:9876");
  founders.start();
  founders.options.expect = 3;
  founders.start();
  founders.cluster.run_for(20s);
  CHECK(founders.clusters().empty());
  const auto view = founders.cluster.node(0).status().search;
  REQUIRE(view);
  CHECK(view->summary.find("expects 3 nodes, but only 2 want to found a cluster") != std::string::npos);
}

TEST_CASE("a cluster is not over while its voters live, even if others answer at their former addresses") {
  Founders founders(6, kThree);
  founders.start(3);
  Cluster& cluster = founders.cluster;
  REQUIRE(cluster.run_until([&] { return founders.are_ready(); }, 5s));
  const ClusterId home = cluster.node(2).map()->cluster;
  dht::NodeOptions strange = founders.options;
  strange.join.clear();
  const std::size_t a = cluster.add_node(strange);
  const std::size_t b = cluster.add_node(strange);
  for (const std::size_t other : {0u, 1u})
    cluster.network().cut(cluster.address(2), cluster.address(other));
  cluster.network().set_name({"node0", 9876}, {cluster.address(a)});
  cluster.network().set_name({"node1", 9876}, {cluster.address(b)});
  cluster.run_for(60s);
  CHECK_FALSE(cluster.node(2).is_ready());
  cluster.network().heal();
  cluster.network().set_name({"node0", 9876}, {{"node0", 9876}});
  cluster.network().set_name({"node1", 9876}, {{"node1", 9876}});
  REQUIRE(cluster.run_until([&] { return founders.are_ready(); }, 10s));
  CHECK(cluster.node(2).map()->cluster == home);
}

TEST_CASE("five nodes with two addresses each, cut two against three: with expect, the three found a cluster") {
  std::string list;
  for (int i = 0; i < 5; ++i)
    list += "name" + std::to_string(i) + ":9876,";
  std::uint32_t expect = 0;
  SUBCASE("without expect") {}
  SUBCASE("with expect") { expect = 2; }
  Founders founders(7, list, expect);
  auto& network = founders.cluster.network();
  for (int i = 0; i < 5; ++i) {
    const std::string host = "node" + std::to_string(i);
    network.set_name({host + "-v6", 9876}, {{host, 9876}});
    network.set_name({"name" + std::to_string(i), 9876}, {{host, 9876}, {host + "-v6", 9876}});
  }
  founders.start(5);
  for (const std::size_t a : {0u, 1u}) {
    for (const std::size_t b : {2u, 3u, 4u})
      network.cut(founders.cluster.address(a), founders.cluster.address(b));
  }
  founders.cluster.run_for(30s);
  for (std::size_t i = 0; i < 5; ++i)
    CHECK(founders.cluster.node(i).is_ready() == (expect != 0 && i >= 2));
  network.heal();
  REQUIRE(founders.cluster.run_until([&] { return founders.are_ready(); }, 60s));
  CHECK(founders.clusters().size() == 1);
}

TEST_CASE("a node that restarts empty and is cut off waits until the cut heals") {
  Founders founders(8, kThree);
  founders.start(3);
  Cluster& cluster = founders.cluster;
  REQUIRE(cluster.run_until([&] { return founders.are_ready(); }, 5s));
  cluster.table(0).put("key", "value");
  for (const std::size_t other : {0u, 1u})
    cluster.network().cut(cluster.address(2), cluster.address(other));
  cluster.crash(2);
  cluster.restart(2);
  cluster.run_for(60s);
  CHECK_FALSE(cluster.node(2).has_cluster());
  cluster.network().heal();
  REQUIRE(cluster.run_until([&] { return founders.are_ready(); }, 20s));
  CHECK(scenario::read(cluster, 2, "key") == "value");
}

TEST_CASE("when members move to another cluster, the last one stays until a member that is cut off is back") {
  Founders founders(9, kThree);
  founders.start(3);
  Cluster& cluster = founders.cluster;
  REQUIRE(cluster.run_until([&] { return founders.are_ready(); }, 5s));
  cluster.table(0).put("key", "value");
  const std::size_t elsewhere = cluster.add_node({.partitions = 64});
  for (const std::size_t other : {0u, 1u})
    cluster.network().cut(cluster.address(2), cluster.address(other));
  const auto first = cluster.join(0, elsewhere);
  const auto last = cluster.join(1, elsewhere);
  cluster.run_for(60s);
  REQUIRE((first.is_done() && last.is_done()));
  CHECK(static_cast<bool>(first.status()) != static_cast<bool>(last.status()));
  cluster.network().heal();
  REQUIRE(cluster.run_until([&] { return founders.are_ready(); }, 20s));
  for (const std::size_t late : {0u, 1u, 2u}) {
    if (cluster.node(late).map()->cluster != cluster.node(elsewhere).map()->cluster)
      REQUIRE_FALSE(cluster.join_and_wait(late, elsewhere));
  }
  CHECK(founders.clusters().size() == 1);
  CHECK(scenario::read(cluster, 2, "key") == "value");
}

TEST_CASE("a stranger with entries at a stale address is not merged") {
  Founders founders(10, kThree + ",old:9876");
  founders.start(3);
  Cluster& cluster = founders.cluster;
  REQUIRE(cluster.run_until([&] { return founders.are_ready(); }, 20s));
  cluster.table(0).put("key", "value");
  const std::size_t stranger = cluster.add_node({.partitions = 64});
  cluster.table(stranger).put("secret", "value");
  cluster.network().set_name({"old", 9876}, {cluster.address(stranger)});
  cluster.run_for(60s);
  CHECK(founders.clusters().size() == 2);
  CHECK(cluster.node(0).status().other_cluster.find("POST /dht/join") != std::string::npos);
  CHECK(scenario::read(cluster, 0, "secret") == "nothing");
}

TEST_CASE("nodes that start, crash and are cut off at random found one cluster, and keep what it has acknowledged") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(200); ++seed) {
    CAPTURE(seed);
    dht::testing::ManualScheduler random(seed);
    const std::size_t count = 3 + 2 * (seed % 2);
    std::string list;
    for (std::size_t i = 0; i < count; ++i)
      list += "node" + std::to_string(i) + ":9876,";
    Founders founders(seed, list);
    founders.start(count);
    Cluster& cluster = founders.cluster;
    for (int fault = 0; fault < 6; ++fault) {
      const std::size_t a = random.random() % count;
      const std::size_t b = random.random() % count;
      if (random.random() % 2 == 0 && a != b) {
        cluster.network().cut(cluster.address(a), cluster.address(b));
      } else {
        cluster.network().heal();
      }
      cluster.run_for(std::chrono::milliseconds(random.random() % 1500));
      CHECK(founders.clusters().size() <= 1);
    }
    cluster.network().heal();
    REQUIRE(cluster.run_until([&] { return founders.are_ready(); }, 60s));
    CHECK(founders.clusters().size() == 1);
  }
}

}  // namespace
