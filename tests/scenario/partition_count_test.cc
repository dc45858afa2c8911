// The default number of partitions: who gets which number, how even the members are, and that the limits of a
// partition leave a table what it has with 1,024 partitions.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>

#include <dht/partitioner.h>
#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"

namespace scenario::partition_count {
namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;

std::uint32_t partitions_of(Cluster& cluster, std::size_t node) {
  return cluster.node(node).map()->settings.partitions;
}

/// Puts "key0", "key1"... in one transaction.
std::error_code put_together(dht::Table& table, std::size_t count, std::size_t value_bytes) {
  std::vector<dht::TransactionStep> steps;
  const std::string value(value_bytes, 'v');
  steps.reserve(count);
  for (std::size_t i = 0; i < count; ++i)
    steps.push_back(dht::TransactionStep::put("key" + std::to_string(i), value));
  std::error_code error;
  table.transact(steps, error);
  return error;
}

struct Share {
  double keys = 0;
  double bytes = 0;
};

/// The largest distance of a member from the mean, as a part of the mean.
double unevenness(const std::map<dht::NodeId, Share>& shares, double Share::*figure) {
  double mean = 0;
  for (const auto& [node, share] : shares)
    mean += share.*figure / static_cast<double>(shares.size());
  double largest = 0;
  for (const auto& [node, share] : shares)
    largest = std::max({largest, (share.*figure / mean) - 1, 1 - (share.*figure / mean)});
  return largest;
}

struct Shares {
  /// Lists the table at node 0, which must have a settled map.
  explicit Shares(Cluster& cluster) {
    const dht::ClusterMapPtr map = cluster.node(0).map();
    dht::TablePage page;
    do {
      page = cluster.table(0).list(page.next);
      for (const dht::ListedEntry& listed : page.entries)
        add(*map, listed.key, listed.entry.value.size());
    } while (page.next != 0);
  }

  void add(const dht::ClusterMap& map, const std::string& key, std::size_t bytes) {
    const auto count = [bytes](Share& share) {
      share.keys += 1;
      share.bytes += static_cast<double>(bytes);
    };
    const dht::PartitionRecord& record =
        map.partitions[dht::HashSlotPartitioner().partition_of(key, map.settings.partitions)];
    count(of_primaries[record.primary]);
    count(of_copies[record.primary]);
    for (const dht::NodeId backup : record.backups)
      count(of_copies[backup]);
  }

  std::map<dht::NodeId, Share> of_primaries;
  std::map<dht::NodeId, Share> of_copies;
};

TEST_CASE("a new cluster has 128 partitions, or 8 for each expected node") {
  CHECK(dht::default_partition_count(0) == 128);
  CHECK(dht::default_partition_count(16) == 128);
  CHECK(dht::default_partition_count(17) == 256);
  CHECK(dht::default_partition_count(100) == 1024);
  CHECK(dht::default_partition_count(UINT64_MAX) == dht::kHashSlots);
  CHECK(dht::ClusterSettings{}.partitions == 1024);

  for (const std::uint32_t nodes : {3U, 17U}) {
    Cluster cluster{{.nodes = 0}};
    for (std::uint32_t i = 0; i < nodes; ++i)
      cluster.add_node({.join = "table:9876", .expect = nodes});
    std::vector<dht::Address> addresses;
    for (std::size_t i = 0; i < nodes; ++i)
      addresses.push_back(cluster.address(i));
    cluster.network().set_name({"table", 9876}, addresses);
    REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready(); }, 1min));
    CHECK(partitions_of(cluster, 0) == (nodes == 3 ? 128 : 256));
    CHECK(cluster.node(0).map()->least_protocol == dht::kNewestProtocol);
  }
}

TEST_CASE("a node without the option takes the number of its cluster, and keeps it and its entries") {
  std::optional<std::uint32_t> of_cluster;
  std::optional<std::uint32_t> of_joiner;
  SUBCASE("the cluster has more") { of_cluster = 1024; }
  SUBCASE("the cluster has fewer") { of_joiner = 1024; }
  Cluster cluster{{.nodes = 0, .durable = true}};
  // An `expect` of 128 gives 1,024 partitions without asking for them.
  for (const auto& wanted : {of_cluster, of_joiner})
    cluster.add_node({.expect = wanted.value_or(0) / 8});
  REQUIRE(partitions_of(cluster, 0) != partitions_of(cluster, 1));
  fill(cluster, 0, "first", 200);
  fill(cluster, 1, "second", 200);
  REQUIRE_FALSE(cluster.join_and_wait(1, 0));
  cluster.crash(1);
  cluster.restart(1);
  REQUIRE(cluster.run_until([&] { return cluster.node(1).is_ready(); }, 1min));
  CHECK(partitions_of(cluster, 1) == of_cluster.value_or(128));
  for (int i = 0; i < 200; ++i) {
    CHECK(read(cluster, 1, "first" + std::to_string(i)) == "v");
    CHECK(read(cluster, 0, "second" + std::to_string(i)) == "v");
  }
}

TEST_CASE("ten members are even by keys and by bytes") {
  Cluster cluster{{.nodes = 3, .node = {}}};
  REQUIRE_FALSE(put_together(cluster.table(0), 40'000, 100));
  // These values are half of the bytes.
  for (std::size_t i = 0; i < 2000; ++i)
    cluster.table(0).put("large" + std::to_string(i), std::string(1000 + (i * 7919 % 2000), 'v'));
  while (cluster.size() < 10)
    REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 0));
  REQUIRE(cluster.run_until([&] { return trouble(cluster, {0, 1, 2, 3, 4, 5, 6, 7, 8, 9}).empty(); }, 5min));
  REQUIRE(partitions_of(cluster, 0) == 128);
  const Shares shares(cluster);
  REQUIRE(shares.of_primaries.size() == 10);
  for (const auto figure : {&Share::keys, &Share::bytes}) {
    CHECK(unevenness(shares.of_copies, figure) < 0.05);
    CHECK(unevenness(shares.of_primaries, figure) < 0.10);
  }
}

TEST_CASE("ten members even out heavy hash tags by bytes") {
  Cluster cluster{{.nodes = 10, .node = {}}};
  const dht::ClusterMapPtr map = cluster.node(0).map();
  const dht::NodeId loaded = cluster.node(1).id();
  for (int i = 0; i < 4000; ++i)
    cluster.table(0).put("key" + std::to_string(i), std::string(10'000, 'v'));
  // Ten tags of 1 MB each, all with a copy on one member.
  for (int number = 0, tags = 0; tags < 10; ++number) {
    const std::string tag = "{" + std::to_string(number) + "}";
    if (!map->partitions[dht::HashSlotPartitioner().partition_of(tag, 128)].is_held_by(loaded)) continue;
    cluster.table(0).put(tag, std::string(1'000'000, 'v'));
    ++tags;
  }
  REQUIRE(unevenness(Shares(cluster).of_copies, &Share::bytes) > 0.4);
  cluster.run_for(3min);
  const Shares shares(cluster);
  CHECK(unevenness(shares.of_copies, &Share::bytes) < 0.15);
  CHECK(unevenness(shares.of_copies, &Share::keys) < 0.15);
}

TEST_CASE("the largest transactions over spread keys fit into the default partitions") {
  for (const bool keeps_protocol : {false, true}) {
    CAPTURE(keeps_protocol);
    Cluster cluster{{.nodes = 2, .node = {.keep_protocol = keeps_protocol}}};
    CHECK_FALSE(put_together(cluster.table(0), dht::kMaxTotalTransactionSteps, 10));
    CHECK_FALSE(put_together(cluster.table(1), 63, dht::kDefaultMaxValueBytes));
  }
}

}  // namespace
}  // namespace scenario::partition_count
