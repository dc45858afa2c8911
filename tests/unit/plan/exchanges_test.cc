// Exchanges even out the bytes, and keep everything that the planner cares about.
#include "plan/exchanges.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "plan/layout.h"

namespace dht::cluster {
namespace {

constexpr std::uint64_t kMebibyte = std::uint64_t{1} << 20U;

class SizedCluster {
 public:
  SizedCluster(std::size_t count, std::size_t zones, std::size_t copies, std::size_t partition_count = 256)
      : partitions(partition_count), copies_(copies) {
    constexpr std::array<std::string_view, 5> kNames{"a", "b", "c", "d", "e"};
    for (std::size_t i = 0; i < count; ++i)
      members.push_back({.id = NodeId{i + 1}, .zone = kNames.at(i % zones)});
    layout = replan(std::vector<PartitionHolders>(partition_count));
  }

  std::vector<PartitionHolders> replan(std::vector<PartitionHolders> from) const {
    return plan_layout(std::move(from), members, {}, copies_);
  }
  void add_tags(std::size_t tags, std::uint64_t seed) {
    std::mt19937_64 random(seed);
    for (std::size_t rank = 1; rank <= tags; ++rank)
      partitions[random() % partitions.size()].bytes += 1000 * kMebibyte / rank;
  }
  bool holds(NodeId node, std::size_t p) const {
    return layout[p].primary == node || std::ranges::contains(layout[p].backups, node);
  }
  /// Sets the size of `count` partitions of the first member.
  void load_first(std::size_t count, std::uint64_t bytes) {
    for (std::size_t p = 0; count > 0; ++p) {
      if (!holds(members[0].id, p)) continue;
      partitions[p].bytes = bytes;
      --count;
    }
  }
  void fill(std::uint64_t bytes) { std::ranges::fill(partitions, WeighedPartition{.bytes = bytes}); }

  std::vector<LoadedMember> loads() const {
    double all_bytes = 0;
    for (const WeighedPartition& partition : partitions)
      all_bytes += static_cast<double>(partition.bytes * copies_);
    std::vector<LoadedMember> result;
    for (const ZonedMember& member : members) {
      LoadedMember load{.id = member.id, .zone = member.zone};
      double bytes = 0;
      for (PartitionId p = 0; p < partitions.size(); ++p) {
        if (!holds(member.id, p)) continue;
        bytes += static_cast<double>(partitions[p].bytes);
        load.heavy.push_back(p);
      }
      load.share_bytes = all_bytes / static_cast<double>(members.size());
      load.least_fill = load.most_fill = bytes / load.share_bytes;
      result.push_back(std::move(load));
    }
    return result;
  }
  double fullest() const { return std::ranges::max(loads(), {}, &LoadedMember::most_fill).most_fill; }
  std::vector<Exchange> choose(ExchangeGoal goal, std::vector<LoadedMember> given) const {
    return choose_exchanges(layout, partitions, std::move(given), goal);
  }
  std::vector<Exchange> choose(ExchangeGoal goal) const { return choose(goal, loads()); }

  void apply(const std::vector<Exchange>& exchanges) {
    for (const Exchange& exchange : exchanges) {
      pass(exchange.heavy, exchange.giver, exchange.taker);
      pass(exchange.light, exchange.taker, exchange.giver);
    }
  }

  std::vector<ZonedMember> members;
  std::vector<PartitionHolders> layout;
  std::vector<WeighedPartition> partitions;

 private:
  void pass(PartitionId p, NodeId from, NodeId to) {
    REQUIRE((holds(from, p) && !holds(to, p)));
    if (layout[p].primary == from) layout[p].primary = to;
    std::ranges::replace(layout[p].backups, from, to);
    std::ranges::sort(layout[p].backups);
  }

  std::size_t copies_;
};

TEST_CASE("exchanges end, never raise the highest fill, and leave nothing to do for the planner") {
  for (std::uint64_t seed = 1; seed <= 120; ++seed) {
    CAPTURE(seed);
    SizedCluster cluster(4 + (seed % 9), 1 + (seed % 5), 1 + (seed / 7 % 3));
    cluster.add_tags(10 + (seed * 7 % 300), seed);
    int rounds = 0;
    for (auto goal = ExchangeGoal::begin; !cluster.choose(goal).empty(); goal = ExchangeGoal::finish) {
      const double before = cluster.fullest();
      cluster.apply(cluster.choose(goal));
      CHECK(cluster.fullest() <= before);
      CHECK(cluster.replan(cluster.layout) == cluster.layout);
      REQUIRE(++rounds < 6);
    }
  }
}

TEST_CASE("exchanges stay within their budget") {
  SizedCluster cluster(5, 1, 1);
  cluster.load_first(10, 10 * kMebibyte);
  CHECK(cluster.choose(ExchangeGoal::begin).size() == 8);
  CHECK(choose_exchanges(cluster.layout, cluster.partitions, cluster.loads(), ExchangeGoal::begin, 35 * kMebibyte)
            .size() == 3);
}

TEST_CASE("ten members with a thousand tags end near their shares") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    SizedCluster cluster(10, 1, 3, 1024);
    cluster.add_tags(1000, seed);
    REQUIRE(cluster.fullest() > 1.15);
    cluster.apply(cluster.choose(ExchangeGoal::begin));
    CHECK(cluster.fullest() < 1.07);
  }
}

TEST_CASE("exchanges begin above 1.15 and 4 MiB, and go on down to 1.05") {
  SizedCluster cluster(4, 1, 1);
  cluster.fill(kMebibyte);
  CHECK(cluster.choose(ExchangeGoal::finish).empty());

  cluster.load_first(10, 2 * kMebibyte);
  REQUIRE(cluster.fullest() > 1.1);
  CHECK(cluster.choose(ExchangeGoal::begin).empty());
  CHECK(cluster.choose(ExchangeGoal::finish).size() == 5);

  cluster.load_first(20, 2 * kMebibyte);
  cluster.apply(cluster.choose(ExchangeGoal::begin));
  CHECK(cluster.fullest() < 1.05);
  CHECK(cluster.fullest() > 1.03);
}

TEST_CASE("for a few kilobytes only a member that refuses puts gives copies away") {
  SizedCluster cluster(4, 1, 1);
  cluster.load_first(8, 1000);
  CHECK(cluster.choose(ExchangeGoal::begin).empty());
  CHECK(cluster.choose(ExchangeGoal::relieve).empty());
  std::vector<LoadedMember> loads = cluster.loads();
  loads[0].refuses_puts = true;
  CHECK(cluster.choose(ExchangeGoal::relieve, loads).size() == 6);
}

TEST_CASE("an exchange needs a taker that can keep the copy") {
  SizedCluster cluster(2, 1, 1);
  cluster.load_first(2, 80 * kMebibyte);
  std::vector<LoadedMember> loads = cluster.loads();
  REQUIRE(cluster.choose(ExchangeGoal::begin, loads).size() == 1);
  bool helps_full_member = false;

  SUBCASE("no room") { loads[1].room_bytes = 79 * kMebibyte; }
  SUBCASE("no room to grow") {
    loads[1].room_bytes = 85 * kMebibyte;
    helps_full_member = true;
  }
  SUBCASE("no disk") { loads[0].is_durable = true; }
  SUBCASE("it was full a moment ago") { loads[1].most_fill = 1; }
  SUBCASE("it has given the copy away") {
    for (WeighedPartition& partition : cluster.partitions)
      partition.barred = {loads[1].id};
  }
  CHECK(cluster.choose(ExchangeGoal::begin, loads).empty());
  loads[0].refuses_puts = true;
  CHECK(cluster.choose(ExchangeGoal::relieve, loads).size() == (helps_full_member ? 1 : 0));
}

TEST_CASE("one large partition stays where it is") {
  SizedCluster cluster(6, 1, 2);
  cluster.load_first(1, 1000 * kMebibyte);
  CHECK(cluster.choose(ExchangeGoal::begin).empty());
}

TEST_CASE("a partition that was large is the last choice for the light copy") {
  SizedCluster cluster(2, 1, 1);
  cluster.load_first(2, 80 * kMebibyte);
  const PartitionId first_choice = cluster.choose(ExchangeGoal::begin).at(0).light;
  cluster.partitions[first_choice].was_large = true;
  CHECK(cluster.choose(ExchangeGoal::begin).at(0).light != first_choice);
}

TEST_CASE("the light copy is the one that has rested longest, even if another one is smaller") {
  SizedCluster cluster(2, 1, 1);
  cluster.fill(1000);
  cluster.load_first(2, 80 * kMebibyte);
  const PartitionId first_choice = cluster.choose(ExchangeGoal::begin).at(0).light;
  cluster.partitions[first_choice] = {.bytes = 0, .changed_in = 7};
  CHECK(cluster.choose(ExchangeGoal::begin).at(0).light != first_choice);
}

}  // namespace
}  // namespace dht::cluster
