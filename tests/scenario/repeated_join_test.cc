// A join fails after the cluster has taken the node's entries. Clients go on at the node, which then joins again.
//
// The cases with `should_fail` show an open defect: see "What a failed join leaves" in internals/membership.md.
#include <chrono>
#include <cstddef>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"

namespace dht::testing::repeated_join {
namespace {

using namespace std::chrono_literals;
using scenario::read;

constexpr std::size_t kJoiner = 1;

struct FailedJoin {
  FailedJoin() {
    cluster.add_node();
    cluster.table(kJoiner).put("token", "value");
    // The request for the activation never arrives.
    cluster.network().set_filter([this](const Address&, const Address& to, Lane lane, Frame) {
      return lane != Lane::control || to != cluster.address(0) || cluster.node(0).map()->nodes.size() == 1;
    });
    REQUIRE(cluster.join_and_wait(kJoiner, 0));
    cluster.network().set_filter({});
    cluster.run_for(5s);
  }

  Cluster cluster{{.nodes = 1, .node = {.partitions = 8}}};
};

TEST_CASE_FIXTURE(FailedJoin, "a repeated join keeps the entries of the failed one, and brings the new ones") {
  CHECK(read(cluster, 0, "token") == "value");
  cluster.table(kJoiner).put("new", "value");
  REQUIRE_FALSE(cluster.join_and_wait(kJoiner, 0));
  CHECK(read(cluster, kJoiner, "token") == "value");
  CHECK(read(cluster, 0, "new") == "value");
}

TEST_CASE_FIXTURE(FailedJoin, "a key that a node erases after a failed join does not return" * doctest::should_fail()) {
  cluster.table(kJoiner).erase("token");
  REQUIRE_FALSE(cluster.join_and_wait(kJoiner, 0));
  CHECK(read(cluster, kJoiner, "token") == "nothing");
}

TEST_CASE_FIXTURE(FailedJoin, "a transaction after a failed join arrives whole" * doctest::should_fail()) {
  cluster.table(kJoiner).transact({TransactionStep::erase("token"), TransactionStep::put("moved", "value")});
  REQUIRE_FALSE(cluster.join_and_wait(kJoiner, 0));
  CHECK(read(cluster, kJoiner, "moved") == "value");
  CHECK(read(cluster, kJoiner, "token") == "nothing");
}

}  // namespace
}  // namespace dht::testing::repeated_join
