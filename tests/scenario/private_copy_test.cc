// What a node that refuses clients after its leave keeps of its former cluster.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing::private_copy {
namespace {

using namespace std::chrono_literals;

constexpr int kKeys = 200;
constexpr std::size_t kLeaver = 3;

struct RefusingCluster {
  explicit RefusingCluster(std::uint32_t replicas, bool is_durable = true) : cluster(options(replicas, is_durable)) {
    put_all(cluster, 0, kKeys, value);
    share = entries();
    REQUIRE(share > 0);
  }

  ClusterOptions options(std::uint32_t replicas, bool is_durable) {
    ClusterOptions result = durable(4);
    result.durable = is_durable;
    result.node.replicas = replicas;
    result.node.move_bytes_per_s = 20'000;
    result.on_new_process = [this](const NewProcess& process) {
      process.options.refuse_after_leave = refuses;
      return nullptr;
    };
    return result;
  }
  std::uint64_t entries() { return cluster.node(kLeaver).status().statistics.entries; }
  void await(const PendingStatus& request) {
    REQUIRE(cluster.run_until([&] { return request.is_done(); }, 2min));
    REQUIRE_FALSE(request.status());
  }
  void isolate(std::size_t node) {
    for (std::size_t other = 0; other < cluster.size(); ++other) {
      if (other != node) cluster.network().cut(cluster.address(node), cluster.address(other));
    }
    REQUIRE(cluster.run_until([&] { return scenario::is_down(cluster, 0, node); }, 1min));
  }
  void forget(std::size_t node) { await(cluster.force_forget(0, "node" + std::to_string(node))); }
  void await_leaving() {
    REQUIRE(
        cluster.run_until([&] { return scenario::state_of(cluster, kLeaver, kLeaver) == NodeState::leaving; }, 1min));
  }

  bool refuses = true;
  std::string value = std::string(1000, 'v');
  Cluster cluster;
  std::uint64_t share = 0;  ///< the entries of which the leaver was the primary
};

TEST_CASE("an orderly leave keeps no entries, and a later join brings no erased key back") {
  for (const bool is_durable : {false, true}) {
    for (const std::uint32_t replicas : {1U, 2U, 3U}) {
      RefusingCluster test(replicas, is_durable);
      test.await(test.cluster.leave(kLeaver));
      CHECK(test.entries() == 0);
      for (int key = 100; key < kKeys; ++key)
        test.cluster.table(0).erase("key" + std::to_string(key));
      test.await(test.cluster.join(kLeaver, 0));
      CHECK(found(test.cluster, kLeaver, kKeys, test.value) == 100);
    }
  }
}

TEST_CASE(
    "a leaver that restarts without refuse_after_leave serves an empty table, which its former cluster may join") {
  RefusingCluster test(2);
  for (std::size_t node = kLeaver; node > 0; --node)
    test.await(test.cluster.leave(node));
  test.await(test.cluster.leave(0));  // the last member keeps its table
  test.refuses = false;
  test.cluster.stop(kLeaver);
  test.cluster.restart(kLeaver);
  test.cluster.run_for(5s);
  CHECK(found(test.cluster, kLeaver, kKeys, test.value) == 0);
  test.await(test.cluster.join(0, kLeaver));
  CHECK(found(test.cluster, kLeaver, kKeys, test.value) == kKeys);
}

TEST_CASE("a force-removed node keeps everything, even if it was leaving") {
  for (const bool leaves : {false, true}) {
    for (const std::uint32_t replicas : {1U, 2U}) {
      CAPTURE(leaves);
      CAPTURE(replicas);
      RefusingCluster test(replicas);
      if (leaves) {
        test.cluster.leave(kLeaver);
        test.await_leaving();
      }
      test.isolate(kLeaver);
      test.forget(kLeaver);
      // Loses the delayed maps, whose failovers would take partitions from the node before its removal.
      for (std::size_t other = 0; other < kLeaver; ++other)
        test.cluster.network().break_connections(test.cluster.address(other), test.cluster.address(kLeaver));
      test.cluster.network().heal();
      test.cluster.run_for(1min);
      REQUIRE(test.cluster.node(kLeaver).has_left());
      CHECK(test.entries() == test.share);
    }
  }
}

TEST_CASE("a leaver keeps its entries if the cluster may have lost some that were handed over") {
  for (const bool accepts_loss : {false, true}) {
    CAPTURE(accepts_loss);
    RefusingCluster test(1);
    const PendingStatus leave = test.cluster.leave(kLeaver);
    REQUIRE(test.cluster.run_until([&] { return test.entries() < test.share; }, 1min));
    test.isolate(1);
    if (accepts_loss) test.forget(1);
    test.await(leave);
    CHECK(test.entries() == test.share);
  }
}

TEST_CASE("a member that joins another cluster takes its entries along") {
  RefusingCluster test(2);
  const std::size_t other = test.cluster.add_node();
  test.await(test.cluster.join(kLeaver, other));
  CHECK(found(test.cluster, other, kKeys, test.value) == static_cast<int>(test.share));
}

TEST_CASE("a crash at the end of a leave without a private copy loses nothing") {
  for (auto delay = 0ms; delay < 30ms; delay += 6ms) {
    RefusingCluster test(1);
    test.cluster.leave(kLeaver);
    REQUIRE(test.cluster.run_until([&] { return test.cluster.node(kLeaver).has_left(); }, 1min));
    test.cluster.run_for(delay);
    test.cluster.crash(kLeaver);
    test.cluster.restart(kLeaver);
    test.cluster.run_for(10s);
    CHECK_FALSE(test.cluster.node(kLeaver).is_ready());
    test.await(test.cluster.join(kLeaver, 0));
    CHECK(found(test.cluster, kLeaver, kKeys, test.value) == kKeys);
  }
}

}  // namespace
}  // namespace dht::testing::private_copy
