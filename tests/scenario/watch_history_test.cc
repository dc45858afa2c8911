// Resuming a watch: it either gets all that it has missed, or a reset. There is never a silent gap.
#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/partitioner.h>
#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"
#include "support/watcher.h"

namespace scenario::watch_history {
namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;
using Kind = dht::WatchEvent::Kind;

std::string token_for(Cluster& cluster, const std::string& prefix) {
  Watcher watcher{cluster.table(0), {.prefix = prefix}};
  REQUIRE(cluster.run_until([&] { return !watcher.token.empty(); }, 5s));
  return watcher.token;
}

/// Resumes a watch of a prefix that was empty at the token. Checks that it ends with all entries, and returns the
/// number of its resets.
std::size_t resets_after(Cluster& cluster, std::size_t node, const std::string& prefix, const std::string& token) {
  Watcher watcher{cluster.table(node), {.prefix = prefix, .from = token}};
  REQUIRE(cluster.run_until([&] { return watcher.count(Kind::synced) == 1; }, 30s));
  CHECK(watcher.contents == contents_of(cluster.table(node), prefix));
  return watcher.count(Kind::reset);
}

TEST_CASE("a token resumes on any node without a reset") {
  Cluster cluster;
  const std::string token = token_for(cluster, "key");
  fill(cluster, 0, "key", 100);
  std::size_t node = 2;
  SUBCASE("at once") {}
  SUBCASE("after four minutes") { cluster.run_for(4min); }
  SUBCASE("after a failover") { cluster.crash(1); }
  SUBCASE("after all partitions have moved to new nodes") {
    for (std::size_t old = 0; old < 3; ++old) {
      node = cluster.add_node();
      REQUIRE_FALSE(cluster.join_and_wait(node, old));
      REQUIRE_FALSE(cluster.leave_and_wait(old));
    }
  }
  CHECK(resets_after(cluster, node, "key", token) == 0);
}

TEST_CASE("a successor whose clock is behind hides no change") {
  Cluster cluster{{.node = {.partitions = 4}}};
  Watcher watcher{cluster.add_client(), {.prefix = "{t}/"}};
  cluster.run_for(1s);
  const std::size_t primary = primary_of(cluster, "{t}/");
  // Polls move the primary's stamps on, and its backup hears nothing of that.
  cluster.run_for(20s);
  watcher.pause();
  cluster.run_for(15s);
  cluster.crash(primary);
  // The successor's first sweep moves its stamps on, too. So writes must be waiting when it takes over.
  std::vector<std::string> written;
  for (std::size_t i = 0; i < 500; ++i) {
    const std::string key = "{t}/" + std::to_string(i);
    cluster.table((primary + 1 + i % 2) % 3).put(key, "v", [&written, key](std::error_code error, dht::WriteResult) {
      if (!error) written.push_back(key);
    });
    cluster.run_for(10ms);
  }
  watcher.resume();
  cluster.run_for(10s);
  REQUIRE(!written.empty());
  for (const std::string& key : written)
    CHECK(watcher.history_of(key) == std::vector<std::string>{"v"});
  CHECK(watcher.count(Kind::reset) == 0);
}

TEST_CASE("an outdated token gives a reset") {
  Cluster cluster;
  const std::string token = token_for(cluster, "key");
  cluster.run_for(6min);
  fill(cluster, 0, "key", 100);
  SUBCASE("nobody watches") {}
  SUBCASE("another watcher has opened the feeds again") { token_for(cluster, "key"); }
  CHECK(resets_after(cluster, 1, "key", token) == 1);
}

TEST_CASE("the backups of a quiet partition close the feed of an ended watch, too") {
  dht::testing::ClusterOptions options{.node = {.partitions = 4}};
  SUBCASE("in memory") {}
  SUBCASE("on a disk that completes later") {
    options.durable = true;
    options.storage_delay = 1ms;
  }
  Cluster cluster{std::move(options)};
  const std::string token = token_for(cluster, "{t}/");
  cluster.run_for(6min);
  const std::size_t primary = primary_of(cluster, "{t}/");
  cluster.crash(primary);
  cluster.run_for(8s);
  CHECK(resets_after(cluster, (primary + 1) % 3, "{t}/", token) == 1);
}

TEST_CASE("ended watches keep their feeds only within the memory for prefixes") {
  // A quarter of the memory holds 16 prefixes that count as 1 KiB in each partition.
  Cluster cluster{{.nodes = 1, .node = {.partitions = 16, .max_memory_bytes = 1 << 20}}};
  std::vector<std::pair<std::string, std::string>> tokens;
  const auto watch_briefly = [&](int prefixes) {
    for (int i = 0; i < prefixes; ++i) {
      const std::string prefix = std::to_string(1000 + tokens.size()).append(892, 'p');
      tokens.emplace_back(prefix, token_for(cluster, prefix));
    }
  };
  const auto resumes = [&](std::size_t i) { return resets_after(cluster, 0, tokens[i].first, tokens[i].second) == 0; };
  SUBCASE("one after the other, beside a running watch") {
    const Watcher running{cluster.table(0), {.prefix = "running/"}};
    for (int i = 0; i < 30; ++i) {
      watch_briefly(1);
      cluster.run_for(3s);
    }
    CHECK(resumes(30 - 10));
    CHECK_FALSE(resumes(30 - 17));
    CHECK(running.count(Kind::reset) == 0);
  }
  SUBCASE("in waves, between which the node watches nothing") {
    watch_briefly(16);
    cluster.run_for(11s);
    watch_briefly(16);
    CHECK_FALSE(resumes(15));
  }
}

TEST_CASE("the token of another cluster gives a reset") {
  Cluster other{{.seed = 2}};
  Cluster cluster;
  token_for(cluster, "key");
  fill(cluster, 0, "key", 10);
  other.run_for(1s);
  CHECK(resets_after(cluster, 1, "key", token_for(other, "key")) == 1);
}

TEST_CASE("a watcher that falls behind the history gets a reset, and a quiet prefix keeps its history") {
  Cluster cluster{{.node = {.partitions = 4, .watch_history_bytes = 256 * 1024}}};
  const std::string quiet_token = token_for(cluster, "quiet/");
  Watcher slow{cluster.table(1), {.prefix = "busy/"}};
  cluster.run_for(1s);
  slow.pause();
  cluster.run_for(5s);
  for (int i = 0; i < 2000; ++i)
    cluster.table(0).put("busy/" + std::to_string(i), std::string(1000, 'v'));
  cluster.table(0).put("quiet/k", "v");
  slow.resume();
  cluster.run_for(5s);
  CHECK(slow.count(Kind::reset) == 1);
  CHECK(slow.contents.size() == 2000);
  CHECK(resets_after(cluster, 2, "quiet/", quiet_token) == 0);
}

TEST_CASE("a backup that kept its feed does not hide what a restarted primary has written") {
  Cluster cluster{dht::testing::durable(3)};
  // With a hash tag, so that no other partition causes the reset.
  const std::string token = token_for(cluster, "{t}/");
  cluster.run_for(20s);
  const dht::ClusterMapPtr map = cluster.node(0).status().map;
  const dht::PartitionRecord& roles = map->partitions[dht::HashSlotPartitioner().partition_of("{t}/", 32)];
  const auto index_of = [&](dht::NodeId id) {
    return cluster.node(0).id() == id ? 0U : (cluster.node(1).id() == id ? 1U : 2U);
  };
  const std::size_t primary = index_of(roles.primary);
  const std::size_t backup = index_of(roles.backups[0]);
  // The paused backup cannot take over, and keeps its memory.
  cluster.pause(backup);
  cluster.run_for(8s);
  cluster.crash(primary);
  cluster.restart(primary);
  cluster.run_for(8s);
  cluster.resume(backup);
  REQUIRE(cluster.run_until([&] { return is_whole(cluster); }, 1min));
  fill(cluster, primary, "{t}/", 10);
  cluster.crash(primary);
  cluster.run_for(8s);
  CHECK(resets_after(cluster, backup, "{t}/", token) == 1);
}

TEST_CASE("a partition that begins empty resets its watchers") {
  Cluster cluster{{.nodes = 5, .node = {.partitions = 16, .replicas = 1}}};
  fill(cluster, 0, "key", 100);
  Watcher watcher{cluster.table(0), {.prefix = "key"}};
  cluster.run_for(1s);
  cluster.crash(4);
  cluster.run_for(10s);
  cluster.force_forget(0, "node4");
  cluster.run_for(30s);
  CHECK(watcher.count(Kind::reset) >= 1);
  CHECK(watcher.contents.size() < 100);
  CHECK(watcher.contents == contents_of(cluster.table(0), "key"));
}

}  // namespace
}  // namespace scenario::watch_history
