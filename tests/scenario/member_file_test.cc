// Nodes without a cluster, and the proof that they need before they begin an empty table.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "cluster/memory_member_files.h"
#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing::member_file {
namespace {

using namespace std::chrono_literals;
using scenario::read;

constexpr const char* kSeeds = "node0:9876,node1:9876,node2:9876";

struct Setup {
  bool is_durable = false;
  std::string join{};
  std::size_t nodes = 3;
};

/// Nodes with member files, whose cluster has one entry.
struct Site {
  explicit Site(const Setup& setup = {})
      : join(setup.join),
        cluster({.nodes = setup.join.empty() ? setup.nodes : 0,
                 .node = {.partitions = 8},
                 .durable = setup.is_durable,
                 .on_new_process = [this](const NewProcess& process) {
                   files.give_to(process);
                   process.options.join = join;
                   process.options.expect = expect;
                   if (is_in_memory) process.parts.storage = make_memory_storage();
                   return nullptr;
                 }}) {
    while (cluster.size() < setup.nodes)
      cluster.add_node();
    REQUIRE(cluster.run_until([this] { return is_whole(cluster); }, 1min));
    cluster.run_for(1s);
    cluster.table(0).put("key", "value");
  }

  Status await(const PendingStatus& pending) {
    REQUIRE(cluster.run_until([&] { return pending.is_done(); }, 2min));
    return pending.status();
  }
  void terminate(std::size_t node) {
    REQUIRE_FALSE(await(cluster.leave_for_good(node)));
    cluster.stop(node);
  }
  void kill(std::initializer_list<std::size_t> nodes) {
    for (const std::size_t node : nodes)
      cluster.crash(node);
  }
  /// Also stops the greetings, so that only a member file can lead a node to its cluster.
  void wait_long() { cluster.run_for(6min); }
  std::error_code error_of_read(std::size_t node) {
    std::error_code error;
    cluster.table(node).get("key", error);
    return error;
  }
  std::string why_not_ready(std::size_t node) {
    const NodeStatus status = cluster.node(node).status();
    return status.search ? status.search->summary : status.outage;
  }

  // The options of the next processes.
  std::string join;
  std::uint32_t expect = 0;
  bool is_in_memory = false;

  MemoryMemberFiles files;
  Cluster cluster;
};

TEST_CASE("a member without seeds finds its cluster without a greeting, and its first request waits for that") {
  Site site;
  SUBCASE("after a crash") { site.kill({2}); }
  SUBCASE("after SIGTERM") { site.terminate(2); }
  site.wait_long();
  site.cluster.restart(2);
  CHECK(read(site.cluster, 2, "key") == "value");
}

TEST_CASE("a restarted member takes paused members for no proof, and names them") {
  Site site;
  site.terminate(2);
  site.cluster.pause(0);
  site.cluster.pause(1);
  site.cluster.restart(2);
  site.cluster.run_for(1min);
  CHECK(site.error_of_read(2) == Errc::no_cluster);
  for (const char* part : {"node0:9876", "node1:9876", "/state/member", "dht recover --force"})
    CHECK(site.why_not_ready(2).contains(part));
  SUBCASE("they wake") {
    site.cluster.resume(0);
    site.cluster.resume(1);
    site.cluster.run_for(20s);
    CHECK(read(site.cluster, 2, "key") == "value");
  }
  SUBCASE("an operator gives them up") {
    REQUIRE_FALSE(site.await(site.cluster.recover(2)));
    CHECK(read(site.cluster, 2, "key") == "nothing");
    CHECK_FALSE(site.files.text_of(2));
  }
}

TEST_CASE("once all members in memory have ended, each new process serves an empty table at once") {
  Site site;
  SUBCASE("killed") { site.kill({0, 1, 2}); }
  SUBCASE("stopped") {
    for (const std::size_t node : {1U, 0U, 2U})
      site.terminate(node);
    CHECK_FALSE(site.files.text_of(2));
  }
  for (const std::size_t node : {1U, 2U, 0U}) {
    site.cluster.restart(node);
    const Instant began = site.cluster.timeline().now();
    CHECK(read(site.cluster, node, "key") == "nothing");
    CHECK(site.cluster.timeline().now() - began <= 300ms);
    CHECK_FALSE(site.files.text_of(node));
  }
}

TEST_CASE("a join waits for a restarted peer that still looks for its cluster") {
  Site site({.nodes = 2});
  site.kill({0, 1});
  // The passes of node 0 last until this cut has ended.
  site.cluster.network().cut(site.cluster.address(0), site.cluster.address(1));
  site.cluster.restart(0);
  const PendingStatus join = site.cluster.join(site.cluster.add_node(), 0);
  site.cluster.run_for(2s);
  site.cluster.network().heal();
  CHECK_FALSE(site.await(join));
}

TEST_CASE("a node with a damaged member file begins no table, and joins when it is greeted") {
  Site site;
  site.kill({2});
  site.cluster.pause(0);
  site.cluster.pause(1);
  site.files.text_of(2) = "tab";
  site.cluster.restart(2);
  site.cluster.run_for(5s);
  CHECK(site.error_of_read(2) == Errc::no_cluster);
  CHECK(site.why_not_ready(2).contains("/state/member is damaged"));
  site.cluster.resume(0);
  site.cluster.resume(1);
  site.cluster.run_for(30s);
  CHECK(read(site.cluster, 2, "key") == "value");
}

TEST_CASE("the table is found at a member that had stopped and has returned") {
  Site site;
  site.terminate(1);
  site.terminate(0);
  site.cluster.restart(1);
  site.cluster.run_for(10s);
  site.terminate(2);
  site.wait_long();
  site.cluster.restart(0);
  CHECK(read(site.cluster, 0, "key") == "value");
}

TEST_CASE("a waiting node passes its addresses on") {
  Site site;
  site.terminate(0);
  const std::size_t later = site.cluster.add_node();
  REQUIRE_FALSE(site.cluster.join_and_wait(later, 1));
  site.terminate(1);
  site.terminate(2);
  site.wait_long();
  site.cluster.network().cut(site.cluster.address(1), site.cluster.address(later));
  site.cluster.restart(1);
  site.cluster.restart(0);
  CHECK(read(site.cluster, 0, "key") == "value");
}

TEST_CASE("a waiting node keeps the addresses that a member's map has named") {
  Site site;
  site.terminate(0);
  const std::size_t later = site.cluster.add_node();
  REQUIRE_FALSE(site.cluster.join_and_wait(later, 1));
  site.cluster.pause(later);
  site.kill({2});
  site.wait_long();
  site.cluster.restart(0);
  site.cluster.run_for(10s);
  site.kill({1});
  site.cluster.run_for(30s);
  CHECK(site.why_not_ready(0).contains("node3:9876"));
  CHECK(site.await(site.cluster.leave(0)).code == Errc::conflict);
}

TEST_CASE("a node with one seed address votes for the bootstrap of another node") {
  Cluster cluster{{.nodes = 0}};
  cluster.add_node({.join = "node0:9876,node1:9876", .partitions = 8});
  cluster.add_node({.join = "node0:9876", .partitions = 8});
  CHECK(cluster.run_until([&] { return is_whole(cluster); }, 1min));
}

TEST_CASE("a leave on request removes the node's file, and its address from the other files") {
  Site site;
  REQUIRE_FALSE(site.cluster.leave_and_wait(2));
  CHECK_FALSE(site.files.text_of(2));
  site.cluster.run_for(1s);
  CHECK_FALSE(site.files.text_of(0).value().contains("node2"));
  CHECK_FALSE(site.files.text_of(1).value().contains("node2"));
}

TEST_CASE("a node that has always been alone has no file") {
  for (const bool is_durable : {false, true})
    CHECK_FALSE(Site({.is_durable = is_durable, .nodes = 1}).files.text_of(0));
}

TEST_CASE("the survivor of a cluster without seeds recovers when the others are back") {
  Site site;
  site.kill({0, 1});
  site.cluster.restart(0);
  site.cluster.restart(1);
  site.cluster.run_for(30s);
  CHECK(scenario::trouble(site.cluster, {0, 1, 2}) == "");
  CHECK(read(site.cluster, 0, "key") == "value");
}

TEST_CASE("a restarted member that has seen the last lease of its cluster soon names the lost majority") {
  Site site;
  site.kill({0, 1});
  site.cluster.restart(0);
  site.cluster.run_for(3s);
  CHECK(site.why_not_ready(0).contains("has no majority of its voters"));
  CHECK_FALSE(site.await(site.cluster.recover(0)));
}

TEST_CASE("a node that waits for a cluster without a majority keeps naming the same member") {
  Site site({.nodes = 5});
  site.kill({0, 1, 2});
  site.cluster.restart(0);
  site.cluster.run_for(10s);
  const std::string reason = site.why_not_ready(0);
  REQUIRE(reason.contains("has no majority of its voters"));
  CHECK_FALSE(site.cluster.run_until([&] { return site.why_not_ready(0) != reason; }, 10s));
}

TEST_CASE("a survivor does not recover while a former member is silent, which may have the table") {
  Site site({.nodes = 4});
  site.terminate(3);
  site.cluster.restart(3);
  site.cluster.pause(3);
  site.kill({0, 1});
  site.cluster.restart(0);
  site.cluster.restart(1);
  site.cluster.run_for(1min);
  CHECK(site.why_not_ready(2).contains("no answer from node3:9876"));
  site.cluster.resume(3);
  site.cluster.run_for(1min);
  CHECK(read(site.cluster, 3, "key") == "value");
}

TEST_CASE("nodes with seeds bootstrap no cluster beside a paused member, unless they expect fewer nodes") {
  Site site({.join = kSeeds});
  site.terminate(1);
  site.terminate(2);
  site.cluster.pause(0);
  SUBCASE("with their files") {}
  SUBCASE("without them") {
    site.files.text_of(1).reset();
    site.files.text_of(2).reset();
  }
  SUBCASE("with expect") { site.expect = 2; }
  site.cluster.restart(1);
  site.cluster.restart(2);
  site.cluster.run_for(1min);
  REQUIRE(site.cluster.node(1).has_cluster() == (site.expect != 0));
  if (site.expect != 0) return;
  CHECK(site.why_not_ready(1).contains("node0:9876"));
  site.cluster.resume(0);
  site.cluster.run_for(30s);
  CHECK(read(site.cluster, 1, "key") == "value");
}

TEST_CASE("expect does not replace the proof of a member with a disk") {
  Site site({.is_durable = true, .join = kSeeds});
  site.kill({0, 1, 2});
  site.is_in_memory = true;
  site.expect = 2;
  site.cluster.restart(0);
  site.cluster.pause(0);
  site.cluster.restart(1);
  site.cluster.restart(2);
  site.cluster.run_for(1min);
  CHECK_FALSE(site.cluster.node(1).has_cluster());
}

TEST_CASE("new nodes with disks wait for a stopped seed, and join its table") {
  Site site({.is_durable = true, .nodes = 1});
  site.cluster.stop(0);
  site.join = kSeeds;
  site.cluster.add_node();
  site.cluster.add_node();
  site.cluster.run_for(1min);
  CHECK(site.why_not_ready(1).contains("--expect"));
  site.cluster.restart(0);
  site.cluster.run_for(30s);
  CHECK(read(site.cluster, 1, "key") == "value");
}

TEST_CASE("members whose directories are empty never bootstrap, also after another restart") {
  for (const char* join : {"", kSeeds}) {
    CAPTURE(join);
    Site site({.is_durable = true, .join = join});
    site.kill({0, 1, 2});
    for (const std::size_t node : {0U, 1U, 2U}) {
      site.cluster.disk(node).wipe();
      site.cluster.restart(node);
    }
    site.cluster.run_for(30s);
    site.kill({0});
    site.cluster.restart(0);
    site.cluster.run_for(30s);
    for (const std::size_t node : {0U, 1U, 2U}) {
      CHECK(site.error_of_read(node) == Errc::no_cluster);
      CHECK(site.why_not_ready(node).contains("Mount the data disk"));
    }
    REQUIRE_FALSE(site.await(site.cluster.recover(0)));
    site.cluster.table(0).put("key", "new");
    site.kill({0});
    site.cluster.restart(0);
    site.cluster.run_for(30s);
    CHECK(read(site.cluster, 0, "key") == "new");
  }
}

TEST_CASE("a node in memory at the address of a member with a disk never joins, and leaves that member's file alone") {
  Site site({.is_durable = true});
  stop_in_order(site.cluster, 2);
  site.wait_long();
  const std::string file = site.files.text_of(2).value();
  site.is_in_memory = true;
  site.cluster.restart(2);
  site.cluster.run_for(30s);
  CHECK(site.error_of_read(2) == Errc::no_cluster);
  site.cluster.stop(0);
  site.cluster.stop(1);
  site.cluster.run_for(5s);
  CHECK(read(site.cluster, 2, "key") == "nothing");
  CHECK(site.files.text_of(2) == file);
}

}  // namespace
}  // namespace dht::testing::member_file
