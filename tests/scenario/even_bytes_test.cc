// Members exchange copies until they are even by bytes.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/partitioner.h>
#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"

namespace dht::testing::even_bytes {
namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t kPartitions = 64;
constexpr std::size_t kEntryBytes = 500'000;

/// Five members with two copies. The heavy tags all have a copy on member 1, which does not lead.
class SkewedCluster {
 public:
  explicit SkewedCluster(ClusterOptions options = {}) : cluster(with_sizes(std::move(options))) { cluster.run_for(2s); }

  void add_tags(std::size_t count, int entries_each) {
    std::map<NodeId, std::size_t> others;
    for (int i = 0; tags.size() < count; ++i) {
      const std::string tag = "{t" + std::to_string(i) + "}";
      const PartitionId p = HashSlotPartitioner().partition_of(tag, kPartitions);
      const PartitionRecord record = map()->partitions[p];
      const NodeId other = record.primary == id(1) ? record.backups.at(0) : record.primary;
      if (record.is_held_by(id(1)) && !tags.contains(p) && others[other]++ < (count + 3) / 4) tags[p] = tag;
    }
    for_each_key(entries_each, [&](const std::string& key) { table().put(key, std::string(kEntryBytes, 'v')); });
  }
  void for_each_key(int entries_each, const auto& use) {
    for (const auto& [p, tag] : tags) {
      for (int i = 0; i < entries_each; ++i)
        use(tag + std::to_string(i));
    }
  }
  std::size_t tags_on(NodeId node) {
    const ClusterMapPtr now = map();
    const auto is_held = [&](const auto& tag) { return now->partitions[tag.first].is_held_by(node); };
    return static_cast<std::size_t>(std::ranges::count_if(tags, is_held));
  }
  std::size_t most_tags() {
    const ClusterMapPtr now = map();
    return tags_on(std::ranges::max(now->nodes, {}, [&](const NodeRecord& node) { return tags_on(node.id); }).id);
  }
  bool rests_for(Duration time) {
    const Revision revision = map()->revision;
    return !cluster.run_until([&] { return map()->revision != revision; }, time);
  }
  /// Counts the copies of heavy tags that run within `time`, except those that replace one of `dead`.
  std::size_t count_heavy_copies(Duration time, NodeId dead = {}) {
    std::set<std::pair<PartitionId, Revision>> copies;
    const auto note = [&] {
      const ClusterMapPtr now = map();
      for (const auto& [p, tag] : tags) {
        if (now->partitions[p].is_held_by(dead)) continue;
        for (const LearnerRecord& learner : now->partitions[p].learners)
          copies.emplace(p, learner.since);
      }
      return false;
    };
    cluster.run_until(note, time);
    return copies.size();
  }
  Warning refusal(NodeId member) {
    const std::vector<Warning> warnings = cluster.node(2).status().warnings;
    const auto found = std::ranges::find(warnings, member, [](const Warning& one) {
      return one.kind == Warning::Kind::puts_refused ? one.node : NodeId{};
    });
    return found != warnings.end() ? *found : Warning{};
  }

  ClusterMapPtr map() { return cluster.node(2).map(); }
  NodeId id(std::size_t node) { return cluster.node(node).id(); }
  Table& table() { return cluster.table(2); }

  Cluster cluster;
  std::map<PartitionId, std::string> tags;

 private:
  static ClusterOptions with_sizes(ClusterOptions options) {
    options.nodes = 5;
    options.node.partitions = kPartitions;
    options.node.replicas = 2;
    options.node.max_value_bytes = kEntryBytes;
    return options;
  }
};

TEST_CASE("heavy tags spread after a minute, and the numbers of partitions stay even") {
  for (const bool is_durable : {false, true}) {
    SkewedCluster skewed({.durable = is_durable});
    skewed.add_tags(5, 8);
    CHECK(skewed.rests_for(55s));
    CHECK(skewed.count_heavy_copies(100s) == 3);
    CHECK(skewed.most_tags() == 2);
    CHECK(scenario::trouble(skewed.cluster, {0, 1, 2, 3, 4}) == "");
    CHECK(skewed.rests_for(130s));
    skewed.for_each_key(8, [&](const std::string& key) { CHECK(skewed.table().get(key)); });
  }
}

TEST_CASE("nothing is exchanged") {
  ClusterOptions options{.durable = true};
  options.node.return_patience = 1h;
  bool has_dead_member = false;
  SUBCASE("with the option off") { options.node.balance_bytes = false; }
  SUBCASE("in a cache") {
    options = {};
    options.node.when_full = WhenFull::evict;
    options.node.max_memory_bytes = 1U << 30U;
  }
  SUBCASE("while a member is down") { has_dead_member = true; }
  SkewedCluster skewed(std::move(options));
  skewed.add_tags(5, 8);
  if (has_dead_member) skewed.cluster.crash(4);
  CHECK(skewed.count_heavy_copies(130s) == 0);
}

TEST_CASE("uniform data and short waves move nothing") {
  SkewedCluster skewed;
  for (int i = 0; i < 3000; ++i)
    skewed.table().put("key" + std::to_string(i), std::string(20'000, 'v'));
  const Revision revision = skewed.map()->revision;
  skewed.cluster.run_for(130s);
  for (int wave = 0; wave < 4; ++wave) {
    skewed.add_tags(5, 8);
    skewed.cluster.run_for(50s);
    skewed.for_each_key(8, [&](const std::string& key) { skewed.table().erase(key); });
    skewed.cluster.run_for(3s);
  }
  CHECK(skewed.map()->revision == revision);
}

TEST_CASE("long waves move their copies once") {
  SkewedCluster skewed;
  for (int wave = 0; wave < 3; ++wave) {
    skewed.add_tags(5, 8);
    CHECK(skewed.count_heavy_copies(140s) == (wave == 0 ? 3 : 0));
    skewed.for_each_key(8, [&](const std::string& key) { skewed.table().erase(key); });
    CHECK(skewed.rests_for(70s));
  }
}

TEST_CASE("after a join and after a leave the members are even by bytes") {
  SkewedCluster skewed;
  skewed.add_tags(6, 16);
  skewed.cluster.run_for(150s);
  REQUIRE(skewed.most_tags() == 3);
  REQUIRE_FALSE(skewed.cluster.join_and_wait(skewed.cluster.add_node(), 2));
  skewed.cluster.run_for(150s);
  CHECK(skewed.most_tags() == 2);
  REQUIRE_FALSE(skewed.cluster.leave_and_wait(3));
  REQUIRE_FALSE(skewed.cluster.leave_and_wait(4));
  skewed.cluster.run_for(150s);
  CHECK(skewed.most_tags() == 3);
}

TEST_CASE("a giver frees its copies at once, also if it has restarted long before") {
  ClusterOptions options{.durable = true};
  options.node.lease = 4s;
  SkewedCluster skewed(std::move(options));
  skewed.cluster.crash(1);
  skewed.cluster.restart(1);
  skewed.cluster.run_for(30s);
  skewed.add_tags(5, 8);
  REQUIRE(skewed.cluster.run_until([&] { return skewed.tags_on(skewed.id(1)) == 2; }, 130s));
  skewed.cluster.run_for(2s);
  const auto has_entries = [](const auto& partition) { return !partition.second.empty(); };
  CHECK(std::ranges::count_if(skewed.cluster.disk(1).entries(), has_entries) == 2);
}

TEST_CASE("exchanges in flight yield to a failure") {
  ClusterOptions options{.durable = true};
  options.node.move_bytes_per_s = 100'000;
  options.node.return_patience = 1h;
  SkewedCluster skewed(std::move(options));
  skewed.add_tags(5, 8);
  REQUIRE_FALSE(skewed.rests_for(130s));
  const NodeId dead = skewed.id(4);
  skewed.cluster.crash(4);
  skewed.cluster.run_for(3s);
  CHECK(skewed.count_heavy_copies(130s, dead) == 0);
  skewed.cluster.restart(4);
  skewed.cluster.run_for(600s);
  CHECK(skewed.most_tags() <= 3);
}

TEST_CASE("a leader that takes over in the middle of exchanges undoes no copy that has moved") {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    CAPTURE(seed);
    // Without the option a leader counts only partitions.
    const bool is_old = seed % 2 == 0;
    ClusterOptions options{.seed = seed, .durable = true};
    options.node.move_bytes_per_s = 1'000'000;
    options.on_new_process = [is_old](const NewProcess& process) {
      process.options.balance_bytes = !is_old || process.node == 0;
      return nullptr;
    };
    SkewedCluster skewed(std::move(options));
    skewed.add_tags(5, 8);
    REQUIRE_FALSE(skewed.rests_for(130s));
    skewed.cluster.run_for(seed * 500ms);
    const std::size_t left = skewed.tags_on(skewed.id(1));
    skewed.cluster.pause(0);
    REQUIRE(skewed.cluster.run_until([&] { return skewed.map()->leader != skewed.id(0); }, 5s));
    skewed.cluster.resume(0);
    skewed.cluster.run_for(45s);
    CHECK(scenario::trouble(skewed.cluster, {0, 1, 2, 3, 4}) == "");
    CHECK(skewed.tags_on(skewed.id(1)) <= left);
    skewed.cluster.run_for(130s);
    if (!is_old) CHECK(skewed.most_tags() == 2);
  }
}

TEST_CASE("a full member is relieved within seconds, or its warning says why not") {
  ClusterOptions options;
  options.node.max_memory_bytes = 12'000'000;
  std::size_t tags = 4;
  SUBCASE("several tags") {}
  SUBCASE("one tag") { tags = 1; }
  SkewedCluster skewed(std::move(options));
  skewed.add_tags(tags, 0);
  skewed.for_each_key(tags == 1 ? 30 : 6, [&](const std::string& key) {
    skewed.table().put(key, std::string(kEntryBytes, 'v'), WriteOptions{}, [](std::error_code, const WriteResult&) {});
    skewed.cluster.run_for(10ms);
  });
  for (int i = 0; i < 20; ++i) {
    const std::string key = skewed.tags.begin()->second + "small" + std::to_string(i);
    skewed.table().put(key, std::string(20'000, 'v'), WriteOptions{}, [](std::error_code, const WriteResult&) {});
  }
  const NodeId full = tags == 1 ? skewed.map()->partitions[skewed.tags.begin()->first].primary : skewed.id(1);
  REQUIRE(skewed.cluster.run_until([&] { return !skewed.refusal(full).largest.empty(); }, 2s));
  const std::string text = describe(skewed.refusal(full), *skewed.map());
  CHECK(skewed.tags.contains(skewed.refusal(full).largest[0].partition));
  CHECK(text.find("'dht du --tags'") != std::string::npos);
  CHECK(text.find("Add a member") == std::string::npos);
  CHECK(text.find(tags == 1 ? "cannot be split" : "tries to move") != std::string::npos);
  skewed.cluster.run_for(6s);
  CHECK(static_cast<bool>(skewed.refusal(full).node) == (tags == 1));
  if (tags > 1) CHECK_NOTHROW(scenario::fill(skewed.cluster, 2, "other", 200));
}

}  // namespace
}  // namespace dht::testing::even_bytes
