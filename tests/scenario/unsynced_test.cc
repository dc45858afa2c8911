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
