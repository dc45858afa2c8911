// Members that sync no write, as with --sync none, and lose power.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "../seeds.h"
#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing {
namespace {

using namespace std::chrono_literals;

TEST_CASE("a primary that has lost writes in a power cut does not erase them from its backup") {
  for (std::uint64_t seed = 1; seed <= seeds(20); ++seed) {
    CAPTURE(seed);
    const std::size_t nodes = 2 + seed % 2;
    ClusterOptions options = durable(nodes, seed);
    options.node.replicas = static_cast<std::uint32_t>(nodes);
    options.syncs_answers = false;
    // Without suspect copies, only the takeover compares the positions.
    options.on_new_process = [seed](const NewProcess& process) {
      if (seed % 3 == 1) process.parts.storage->note_copies_compared();
      return nullptr;
    };
    Cluster cluster(std::move(options));
    cluster.run_for(1s + seed * 37ms);
    const std::size_t survivor = (scenario::leader_of(cluster, 0) + 1) % nodes;
    for (const auto& [crashes, time] : {std::pair(true, 3s), {false, 5s}}) {
      if (crashes) put_all(cluster, survivor, 100, "v");
      for (std::size_t node = 0; node < nodes; ++node) {
        if (node != survivor) crashes ? cluster.crash(node, MemoryNetwork::Crash::machine) : cluster.restart(node);
      }
      cluster.run_for(time);
    }
    CHECK(found(cluster, survivor, 100, "v") == 100);
    CHECK(cluster.run_until([&] { return is_whole(cluster); }, 1min));
  }
}

TEST_CASE("a copy that may have lost writes waits for a holder that is cut off, but only for the patience") {
  ClusterOptions options = durable(3);
  options.node.replicas = 3;
  options.node.return_patience = 20s;
  options.syncs_answers = false;
  Cluster cluster(std::move(options));
  put_all(cluster, 0, 100, "v");
  cluster.scheduler(0).set_wall_offset(30s);
  cluster.scheduler(1).set_wall_offset(30s);
  cluster.scheduler(2).set_wall_offset(30s);
  const Version last = cluster.table(0).put("token", "1").version;
  cluster.pause(2);
  for (const std::size_t node : {0U, 1U}) {
    cluster.crash(node, MemoryNetwork::Crash::machine);
    cluster.restart(node);
  }
  cluster.run_for(8s);
  SUBCASE("a clean restart does not end the wait") {
    cluster.stop(1);
    cluster.restart(1);
  }
  cluster.run_for(8s);
  const NodeStatus waiting = cluster.node(0).status();
  CHECK(waiting.serving.size() + cluster.node(1).status().serving.size() == 0);
  REQUIRE(waiting.copy_faults.size() == 1);
  CHECK(waiting.copy_faults[0].count == 32);
  CHECK(waiting.copy_faults[0].peer == cluster.node(2).id());

  SUBCASE("the holder returns") {
    cluster.resume(2);
    cluster.run_for(10s);
    CHECK(found(cluster, 0, 100, "v") == 100);
    CHECK(cluster.node(0).status().possible_loss.empty());
    CHECK(is_whole(cluster));
  }
  SUBCASE("the patience ends") {
    cluster.run_for(10s);
    CHECK(found(cluster, 0, 100, "v") < 100);
    CHECK(cluster.node(0).status().possible_loss.find("32 of 32 partitions") != std::string::npos);
    CHECK(cluster.table(0).put("token", "2").version > last);
  }
}

TEST_CASE("a sole holder does not wait, and declares a possible loss only after an unclean end") {
  ClusterOptions options = durable(1);
  options.syncs_answers = false;
  Cluster cluster(std::move(options));
  put_all(cluster, 0, 10, "v");
  for (const bool is_clean : {true, false, true}) {
    is_clean ? cluster.stop(0) : cluster.crash(0);
    cluster.restart(0);
    cluster.run_for(2s);
    CHECK(cluster.node(0).status().serving.size() == 32);
    CHECK(cluster.node(0).status().possible_loss.empty() == is_clean);
  }
}

TEST_CASE("every partition is served after all members have lost power right after a join") {
  for (std::uint64_t seed = 1; seed <= seeds(20); ++seed) {
    CAPTURE(seed);
    ClusterOptions options = durable(2, seed);
    options.syncs_answers = false;
    Cluster cluster(std::move(options));
    put_all(cluster, 0, 100, "v");
    REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 0));
    for (std::size_t node = 0; node < cluster.size(); ++node)
      cluster.crash(node, MemoryNetwork::Crash::machine);
    for (std::size_t node = 0; node < cluster.size(); ++node)
      cluster.restart(node);
    const auto serves_all = [&] {
      std::size_t served = 0;
      for (std::size_t node = 0; node < cluster.size(); ++node)
        served += cluster.node(node).status().serving.size();
      return served == 32;
    };
    CHECK(cluster.run_until(serves_all, 1min));
  }
}

}  // namespace
}  // namespace dht::testing
