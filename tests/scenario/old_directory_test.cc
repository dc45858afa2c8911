// Directories that are older than what their node has claimed, newer than the cluster, or used by two processes.
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/testing/simulated_disk.h>

#include "support/durable_cluster.h"

namespace dht::testing {

using namespace std::chrono_literals;

namespace {

/// Crashes node 1 of three and puts back an older copy of its directory. The node must notice that, and come back as a
/// new member.
void check_old_directory(bool is_taken_while_running, Duration outage) {
  CAPTURE(is_taken_while_running);
  CAPTURE(outage.count());
  Failures failures;
  Cluster cluster(failures.watch(durable(3)));
  put_all(cluster, 0, 60, "a");
  SimulatedDisk snapshot(1);
  if (is_taken_while_running) {
    snapshot.copy_from(cluster.disk(1));
  } else {
    stop_in_order(cluster, 1);
    snapshot.copy_from(cluster.disk(1));
    cluster.restart(1);
    REQUIRE(cluster.run_until([&] { return is_whole(cluster); }, 30s));
  }
  cluster.run_for(2s);
  put_all(cluster, 0, 60, "b");
  const NodeId before = cluster.node(1).id();
  cluster.crash(1);
  cluster.disk(1).copy_from(snapshot);
  cluster.run_for(outage);
  cluster.restart(1);
  REQUIRE(cluster.run_until([&] { return failures.of.contains(1); }, 10s));
  CHECK_MESSAGE(failures.of[1].find("older than the last run of this node") != std::string::npos, failures.of[1]);
  CHECK(cluster.node(1).may_start_again());
  CHECK_FALSE(cluster.node(1).is_ready());
  cluster.stop(1);
  cluster.restart(1);
  REQUIRE(cluster.run_until([&] { return cluster.node(1).is_ready() && is_whole(cluster); }, 60s));
  CHECK(cluster.node(1).id() != before);
  CHECK(cluster.node(0).map()->nodes.size() == 3);
  CHECK(cluster.node(0).map()->voters.size() == 3);
  for (std::size_t i = 0; i < 3; ++i)
    CHECK(found(cluster, i, 60, "b") == 60);
}

}  // namespace

TEST_CASE("a directory that was restored from a snapshot is recognized, and its node comes back as a new member") {
  for (const Duration outage : {Duration{0}, Duration{5s}}) {
    check_old_directory(true, outage);
    check_old_directory(false, outage);
  }
}

TEST_CASE("an old directory is recognized even if its node starts without contact to the others") {
  Failures failures;
  Cluster cluster(failures.watch(durable(3)));
  SimulatedDisk snapshot(1);
  snapshot.copy_from(cluster.disk(1));
  put_all(cluster, 0, 60, "a");
  cluster.run_for(5s);
  cluster.crash(1);
  cluster.disk(1).copy_from(snapshot);
  cluster.network().cut(cluster.address(1), cluster.address(0));
  cluster.network().cut(cluster.address(1), cluster.address(2));
  cluster.restart(1);
  cluster.run_for(5s);
  cluster.network().heal();
  REQUIRE(cluster.run_until([&] { return failures.of.contains(1); }, 30s));
  CHECK_MESSAGE(failures.of[1].find("older than the last run of this node") != std::string::npos, failures.of[1]);
}

TEST_CASE("if the others were restored from a backup, a directory that is newer than the backup is refused") {
  Failures failures;
  Cluster cluster(failures.watch(durable(3)));
  put_all(cluster, 0, 60, "a");
  std::vector<std::unique_ptr<SimulatedDisk>> backups;
  for (const std::size_t i : {0U, 1U}) {
    backups.push_back(std::make_unique<SimulatedDisk>(i + 1));
    backups.back()->copy_from(cluster.disk(i));
  }
  cluster.run_for(10s);
  put_all(cluster, 0, 60, "b");
  for (std::size_t i = 0; i < 3; ++i)
    cluster.crash(i);
  for (const std::size_t i : {0U, 1U}) {
    cluster.disk(i).copy_from(*backups[i]);
    cluster.restart(i);
  }
  REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready() && cluster.node(1).is_ready(); }, 30s));
  put_all(cluster, 0, 60, "c");
  cluster.restart(2);
  REQUIRE(cluster.run_until([&] { return failures.of.contains(2); }, 30s));
  CHECK_MESSAGE(failures.of[2].find("this directory is newer than the cluster") != std::string::npos, failures.of[2]);
  CHECK_FALSE(cluster.node(2).may_start_again());
  cluster.stop(2);
  cluster.run_for(5s);
  CHECK(found(cluster, 0, 60, "c") == 60);
}

TEST_CASE("a second process with a copy of a running node's directory stops, and names the running node") {
  Failures failures;
  Cluster cluster(failures.watch(durable(3)));
  put_all(cluster, 0, 60, "a");
  const std::size_t copy = cluster.add_node();
  cluster.crash(copy);
  cluster.disk(copy).copy_from(cluster.disk(1));
  SUBCASE("the copy can reach the running node") {}
  SUBCASE("the copy cannot reach the running node") {
    cluster.network().set_filter([&](const Address& from, const Address& to, Lane, Frame) {
      const auto is_between = [&](std::size_t a, std::size_t b) {
        return from == cluster.address(a) && to == cluster.address(b);
      };
      return !is_between(1, copy) && !is_between(copy, 1);
    });
  }
  cluster.restart(copy);
  for (int round = 0; round < 10; ++round) {
    put_all(cluster, 0, 60, "b");
    cluster.run_for(200ms);
  }
  CHECK_MESSAGE(failures.of[copy].find("runs at node1:9876") != std::string::npos, failures.of[copy]);
  CHECK_FALSE(cluster.node(copy).may_start_again());
  CHECK_FALSE(failures.of.contains(1));
  cluster.stop(copy);
  CHECK(is_whole(cluster));
  CHECK(cluster.node(0).map()->find(cluster.node(1).id())->address == cluster.address(1));
  CHECK(found(cluster, 1, 60, "b") == 60);
}

TEST_CASE("a copy of a single node's directory leads to the running process, and the second process names it") {
  Failures failures;
  Cluster cluster(failures.watch(durable(1)));
  put_all(cluster, 0, 20, "a");
  const std::size_t copy = cluster.add_node();
  cluster.crash(copy);
  cluster.disk(copy).copy_from(cluster.disk(0));
  cluster.restart(copy);
  cluster.run_for(3s);
  CHECK_MESSAGE(failures.of[copy].find("runs at node0:9876") != std::string::npos, failures.of[copy]);
  CHECK_FALSE(cluster.node(copy).is_ready());
  CHECK(found(cluster, 0, 20, "a") == 20);
}

}  // namespace dht::testing
