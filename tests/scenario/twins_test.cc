// Copies of data directories beside their originals, and directories that have only moved.
#include <chrono>
#include <map>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/durable_cluster.h"

namespace dht::testing {

using namespace std::chrono_literals;

namespace {

/// The nodes 0 to 2 are a cluster that has just lost power. The nodes 3 to 5 have copies of their directories.
struct CopiedCluster {
  CopiedCluster() {
    put_all(cluster, 0, kKeys, "old");
    for (std::size_t i = 0; i < 3; ++i) {
      cluster.crash(i);
      cluster.crash(cluster.add_node());
      cluster.disk(i + 3).copy_from(cluster.disk(i));
    }
  }

  ClusterOptions options() {
    ClusterOptions result = durable(3);
    result.on_new_process = [this](const NewProcess& process) {
      process.options.join = seeds;
      process.options.on_failure = [this, i = process.node](std::string_view message) { failures[i] = message; };
      process.options.log = [this](LogLevel, std::string_view line) { log += line; };
      return nullptr;
    };
    return result;
  }
  using Nodes = std::initializer_list<std::size_t>;
  void start(Nodes nodes, const std::string& with_seeds) {
    seeds = with_seeds;
    for (const std::size_t i : nodes)
      cluster.restart(i);
  }
  void cut(Nodes some, Nodes others) {
    for (const std::size_t a : some) {
      for (const std::size_t b : others)
        cluster.network().cut(cluster.address(a), cluster.address(b));
    }
  }
  void check_serving(Nodes nodes, const std::string& value) {
    cluster.run_for(6s);
    for (const std::size_t i : nodes) {
      CAPTURE(i);
      REQUIRE(cluster.node(i).is_ready());
      CHECK(found(cluster, i, kKeys, value) == kKeys);
    }
  }

  static constexpr int kKeys = 20;
  const std::string copies = "node3:9876,node4:9876,node5:9876";
  std::string seeds;
  std::string log;
  std::map<std::size_t, std::string> failures;
  Cluster cluster{options()};
};

}  // namespace

TEST_CASE_FIXTURE(CopiedCluster, "a member follows a forced recovery from an older copy at a new address") {
  start({0, 1, 2}, "");
  check_serving({0}, "old");
  for (std::size_t i = 0; i < 3; ++i)
    cluster.crash(i);
  start({5}, "");
  cluster.recover(5);
  cluster.run_for(6s);
  start({0}, "node5:9876");
  cluster.run_for(6s);
  if (cluster.node(0).may_start_again()) {
    cluster.stop(0);
    start({0}, "node5:9876");
    cluster.run_for(6s);
  }
  CHECK(cluster.node(0).is_ready());
  CHECK(cluster.node(0).map()->cluster == cluster.node(5).map()->cluster);
}

TEST_CASE_FIXTURE(CopiedCluster, "a copy with seeds of its own does not replace a member that is down") {
  start({0, 1}, "");
  start({5}, copies);
  check_serving({0, 1}, "old");
  CHECK_FALSE(cluster.node(5).is_ready());
  CHECK(log.find("avoids the stored addresses") != std::string::npos);
  SUBCASE("the original returns") {
    start({2}, "");
    check_serving({2}, "old");
    CHECK(failures[5].find("runs at node2:9876") != std::string::npos);
  }
  SUBCASE("it was a move, and the operator corrects the seeds") {
    cluster.stop(5);
    start({5}, "node0:9876");
    check_serving({5}, "old");
  }
  SUBCASE("it was a move, and the operator names a member") {
    cluster.join(5, 0);
    check_serving({5}, "old");
  }
}

TEST_CASE_FIXTURE(CopiedCluster, "a drill of two copies stays apart, also after a restart and with a new node") {
  start({3, 4}, copies);
  check_serving({3, 4}, "old");
  put_all(cluster, 3, kKeys, "drill");
  int crossings = 0;
  cluster.network().set_filter([&](const Address& from, const Address& to, Lane, Frame) {
    crossings += (from.host < "node3") != (to.host < "node3") ? 1 : 0;
    return true;
  });
  const std::size_t newcomer = cluster.add_node();
  start({0, 1, 2}, "");
  check_serving({newcomer}, "drill");
  for (const std::size_t i : Nodes{3, 4, newcomer})
    cluster.crash(i);
  start({3, 4, newcomer}, copies);
  check_serving({3, 4, newcomer}, "drill");
  check_serving({0, 1, 2}, "old");
  CHECK(crossings == 0);
  cluster.network().set_filter(nullptr);
}

TEST_CASE_FIXTURE(CopiedCluster, "directories that have moved find their cluster") {
  SUBCASE("all have new addresses behind one name") {
    cluster.network().set_name({"service", 1}, {cluster.address(3), cluster.address(4), cluster.address(5)});
    start({3, 4, 5}, "service:1");
  }
  SUBCASE("all have new addresses, and know only one") { start({3, 4, 5}, "node3:9876"); }
  SUBCASE("one has stayed, and knows one of the others") {
    start({4, 5}, copies);
    start({0}, "node4:9876");
  }
  SUBCASE("the only seed is another name of a member that is down") {
    cluster.network().set_name({"alias", 1}, {cluster.address(0)});
    start({1}, "");
    start({5}, "alias:1");
  }
  check_serving({5}, "old");
  put_all(cluster, 5, kKeys, "new");
  for (std::size_t i = 0; i < cluster.size(); ++i)
    CHECK((!cluster.is_running(i) || found(cluster, i, kKeys, "new") == kKeys));
}

TEST_CASE_FIXTURE(CopiedCluster, "an original that was cut off does not outbid the copy that has replaced it") {
  start({0, 1, 2}, "");
  check_serving({2}, "old");
  cut({2}, {0, 1, 5});
  cluster.disk(5).copy_from(cluster.disk(2));
  cluster.run_for(30s);  // the original counts its claims on
  start({5}, "");
  check_serving({5}, "old");
  put_all(cluster, 5, kKeys, "new");
  cluster.network().heal();
  check_serving({0, 1, 5}, "new");
  CHECK(failures[2].find("runs at node5:9876") != std::string::npos);
}

TEST_CASE_FIXTURE(CopiedCluster, "two majorities that share a copied voter do not mix when they meet") {
  cut({0, 1}, {2, 3});
  start({0, 1, 2, 3}, "");
  check_serving({1, 2}, "old");
  put_all(cluster, 1, kKeys, "left");
  put_all(cluster, 2, kKeys, "right");
  cluster.network().heal();
  check_serving({0, 1}, "left");
  check_serving({2, 3}, "right");
  CHECK(log.find("belongs to another copy of this cluster") != std::string::npos);
}

}  // namespace dht::testing
