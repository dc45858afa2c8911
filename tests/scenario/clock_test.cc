// Clocks that were wrong once, and are right again: which of two values a join keeps.

#include <chrono>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "../seeds.h"
#include "support/cluster_checks.h"

namespace {

using namespace std::chrono_literals;
using dht::Version;
using dht::testing::Cluster;
using scenario::read;

/// A cluster of two nodes, and a node alone. Both sides write the same keys.
struct WrongClock {
  explicit WrongClock(std::uint64_t seed) : cluster({.nodes = 2, .seed = seed, .node = options()}) {
    alone = cluster.add_node();
  }

  dht::NodeOptions options() {
    return {.partitions = 16, .log = [this](dht::LogLevel, std::string_view line) { log += std::string(line) + "\n"; }};
  }
  void set_ahead(std::size_t node, std::chrono::milliseconds offset) {
    cluster.scheduler(node).set_wall_offset(offset);
  }
  Version put(std::size_t node, const std::string& value) {
    Version highest = 0;
    for (int key = 0; key < kKeys; ++key)
      highest = std::max(highest, cluster.table(node).put("key" + std::to_string(key), value).version);
    return highest;
  }
  dht::Status join_by_force() {
    const auto join = cluster.join(alone, "node0:9876", dht::JoinGoal::one_peer_by_force);
    REQUIRE(cluster.run_until([&] { return join.is_done(); }));
    return join.status();
  }
  void check(const std::string& value, Version above) {
    for (std::size_t node = 0; node < cluster.size(); ++node) {
      for (int key = 0; key < kKeys; ++key) {
        const auto entry = cluster.table(node).get("key" + std::to_string(key));
        REQUIRE(entry);
        CHECK(entry->value.view() == value);
        CHECK(entry->version > above);
      }
    }
  }

  static constexpr int kKeys = 20;
  std::string log;  ///< of all nodes; before the cluster, whose nodes write to it
  Cluster cluster;
  std::size_t alone = 0;
};

TEST_CASE("a value from a node whose clock was ahead does not replace the newer one of the cluster") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(20); ++seed) {
    CAPTURE(seed);
    WrongClock world(seed);
    world.set_ahead(world.alone, 2h);
    const Version wrong = world.put(world.alone, "old");
    world.set_ahead(world.alone, 0ms);
    world.cluster.run_for(10ms);
    world.put(0, "new");
    REQUIRE_FALSE(world.join_by_force());
    world.check("new", 0);
    CHECK(world.put(1, "newest") > wrong);
    world.check("newest", 0);
    world.cluster.run_for(5s);
    CHECK(world.log.find("from a wrong clock") != std::string::npos);
  }
}

TEST_CASE("a newcomer's newer value replaces one that the cluster wrote while its clocks were ahead") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(20); ++seed) {
    CAPTURE(seed);
    WrongClock world(seed);
    for (const std::size_t member : {0u, 1u})
      world.set_ahead(member, 2h);
    world.put(0, "old");
    for (const std::size_t member : {0u, 1u})
      world.set_ahead(member, 0ms);
    world.cluster.run_for(10ms);
    world.put(world.alone, "new");
    REQUIRE_FALSE(world.join_by_force());
    world.check("new", 0);
    for (int key = 0; key < WrongClock::kKeys; ++key)
      CHECK(world.cluster.table(world.alone).erase("key" + std::to_string(key)).existed);
    CHECK(read(world.cluster, 0, "key0") == "nothing");
  }
}

}  // namespace
