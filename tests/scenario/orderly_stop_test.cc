// Orderly stops of members that store their entries on disk.
#include <chrono>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing {
namespace {

using namespace std::chrono_literals;

TEST_CASE("after a failed step_aside the leader takes joins, and can step aside again") {
  Cluster cluster(durable(3));
  const std::size_t leader = scenario::leader_of(cluster, 0);
  const auto step_aside = [&] {
    const PendingStatus aside = cluster.step_aside(leader);
    REQUIRE(cluster.run_until([&] { return aside.is_done(); }));
    return aside.status().code;
  };
  for (const std::size_t i : {1U, 2U})
    cluster.crash((leader + i) % 3);
  cluster.run_for(5s);
  REQUIRE(step_aside() == Errc::not_applied);
  for (const std::size_t i : {1U, 2U})
    cluster.restart((leader + i) % 3);
  cluster.run_for(10s);
  REQUIRE(scenario::leader_of(cluster, 0) == leader);
  CHECK_FALSE(cluster.join_and_wait(cluster.add_node(), leader));
  CHECK_FALSE(step_aside());
  const PendingStatus join = cluster.join(leader, cluster.add_node());
  REQUIRE(cluster.run_until([&] { return join.is_done(); }));
  CHECK(join.status().code == Errc::stopped);
}

TEST_CASE("members are restarted one after the other, and no request fails") {
  Cluster cluster(durable(3));
  put_all(cluster, 0, 60, "a");
  int asked = 0;
  int failed = 0;
  int answered = 0;
  const auto load = [&](std::size_t avoid) {
    for (std::size_t through = 0; through < 3; ++through) {
      if (through == avoid || !cluster.is_running(through)) continue;
      const std::string key = "key" + std::to_string(asked++ % 60);
      cluster.table(through).put(key, "load", [&, key](std::error_code error, WriteResult) {
        ++answered;
        failed += error ? 1 : 0;
        if (error) MESSAGE("put of ", key, " failed: ", error.message());
      });
      ++asked;
      cluster.table(through).get(key, [&](std::error_code error, std::optional<Entry>) {
        ++answered;
        failed += error ? 1 : 0;
      });
    }
  };
  const auto run = [&](std::size_t avoid, Function<bool()> until) {
    for (int i = 0; i < 10'000 && !until(); ++i) {
      load(avoid);
      cluster.run_for(10ms);
    }
    CHECK(until());
  };
  for (std::size_t who = 0; who < 3; ++who) {
    CAPTURE(who);
    const auto aside = cluster.step_aside(who);
    run(3, [&] { return aside.is_done(); });
    CHECK_FALSE(aside.status());
    CHECK(cluster.node(who).status().serving.empty());
    // Gives the node time to answer its own clients before it stops.
    const Instant begun = cluster.timeline().now();
    run(who, [&] { return cluster.timeline().now() - begun > 500ms; });
    cluster.stop(who);
    run(who, [&] { return cluster.timeline().now() - begun > 4s; });
    cluster.restart(who);
    run(who, [&] { return cluster.node(who).is_ready() && is_whole(cluster); });
  }
  CHECK(cluster.run_until([&] { return answered == asked; }, 10s));
  CHECK(failed == 0);
  CHECK(cluster.node(0).map()->nodes.size() == 3);
}

TEST_CASE("a member that stepped aside serves and votes again as soon as it has restarted") {
  Cluster cluster(durable(3));
  put_all(cluster, 0, 100, "a");
  const PendingStatus aside = cluster.step_aside(2);
  REQUIRE(cluster.run_until([&] { return aside.is_done(); }, 10s));
  REQUIRE_FALSE(aside.status());
  // The node restarts before its lease ends, so it is never marked down.
  cluster.crash(2);
  cluster.restart(2);
  CHECK(cluster.run_until([&] { return is_whole(cluster) && cluster.node(0).map()->voters.size() == 3; }, 4s));
  CHECK(found(cluster, 2, 100, "a") == 100);
}

TEST_CASE("a member that stops in order stays a backup, also of a new primary with slow syncs") {
  for (const std::size_t stopping : {0U, 2U}) {
    CAPTURE(stopping);
    Cluster cluster(durable(3));
    put_all(cluster, 0, 200, "a");
    cluster.disk(1).slow_down(150ms);
    stop_in_order(cluster, stopping);
    cluster.run_for(1s);
    for (const PartitionRecord& record : cluster.node(1).map()->partitions)
      CHECK(record.holders() == 3);
  }
}

TEST_CASE("a member that stops waits at most a lease for a new primary") {
  Cluster cluster(durable(3));
  put_all(cluster, 0, 200, "a");
  cluster.network().set_filter([stopping = cluster.address(2)](const Address&, const Address& to, Lane lane, Frame) {
    return to != stopping || lane != Lane::request;
  });
  const PendingStatus aside = cluster.step_aside(2);
  cluster.run_for(900ms);
  CHECK_FALSE(aside.is_done());
  REQUIRE(cluster.run_until([&] { return aside.is_done(); }, 400ms));
  CHECK_FALSE(aside.status());
}

TEST_CASE("step_aside reports the partitions that it has given to a member that fails meanwhile") {
  Cluster cluster(with_two_copies(durable(3)));
  put_all(cluster, 0, 200, "a");
  const std::size_t leader = scenario::leader_of(cluster, 0);
  cluster.pause((leader + 1) % 3);
  const PendingStatus aside = cluster.step_aside((leader + 2) % 3);
  REQUIRE(cluster.run_until([&] { return aside.is_done(); }, 10s));
  CHECK_FALSE(aside.status());
  CHECK(aside.status().message.starts_with("handed over all but"));
}

TEST_CASE("a member that waits for a new primary is answered when it ends or its disk fails") {
  ClusterOptions options = durable(3);
  options.group_commit = true;
  Cluster cluster(std::move(options));
  cluster.disk(1).slow_down(400ms);
  const PendingStatus aside = cluster.step_aside(2);
  cluster.run_for(200ms);
  REQUIRE(cluster.node(2).status().serving.empty());
  REQUIRE_FALSE(aside.is_done());
  SUBCASE("it ends") { cluster.stop(2); }
  SUBCASE("its disk fails") {
    cluster.disk(2).fail_next_sync();
    for (int i = 0; i < 32; ++i)
      cluster.table(0).put("key" + std::to_string(i), "a", [](std::error_code, WriteResult) {});
  }
  REQUIRE(cluster.run_until([&] { return aside.is_done(); }, 100ms));
  CHECK(aside.status().code == Errc::stopped);
}

TEST_CASE("a leave is answered at whatever moment the disk fails") {
  for (std::chrono::milliseconds moment = 0ms; moment < 400ms; moment += 10ms) {
    CAPTURE(moment.count());
    ClusterOptions options = durable(2);
    options.group_commit = true;
    Cluster cluster(std::move(options));
    const PendingStatus leave = cluster.leave(1);
    cluster.run_for(moment);
    cluster.disk(1).fail_next_sync();
    CHECK(cluster.run_until([&] { return leave.is_done(); }, 10s));
  }
}

TEST_CASE("all members are stopped in order, and the last one's disk is lost: the others have all entries") {
  Cluster cluster(durable(3));
  put_all(cluster, 0, 200, "a");
  for (const std::size_t i : {0U, 1U, 2U})
    stop_in_order(cluster, i);
  cluster.disk(2).wipe();
  for (const std::size_t i : {0U, 1U})
    cluster.restart(i);
  REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready() && cluster.node(1).is_ready(); }, 10s));
  CHECK(found(cluster, 0, 200, "a") == 200);
  // The new node under the old name takes the place of the lost one, its vote included.
  cluster.restart(2);
  REQUIRE_FALSE(cluster.join_and_wait(2, 0));
  REQUIRE(cluster.run_until([&] { return is_whole(cluster); }, 60s));
  CHECK(cluster.node(0).map()->nodes.size() == 3);
  CHECK(cluster.node(0).map()->voters.size() == 3);
  CHECK(found(cluster, 2, 200, "a") == 200);
}

TEST_CASE("a backup that is stopped while nothing is written can take over after its restart") {
  Cluster cluster(durable(3));
  put_all(cluster, 0, 100, "a");
  stop_in_order(cluster, 0);
  cluster.run_for(5s);
  // Partitions that nodes 0 and 1 had together are on one running node now: node 1. Its disk is lost.
  cluster.crash(1);
  cluster.disk(1).wipe();
  cluster.run_for(3s);
  cluster.restart(0);
  REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready() && cluster.node(2).is_ready(); }, 10s));
  CHECK(found(cluster, 2, 100, "a") == 100);
}

}  // namespace
}  // namespace dht::testing
