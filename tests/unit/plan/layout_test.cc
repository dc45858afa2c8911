#include "plan/layout.h"

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <stdexcept>

#include <doctest/doctest.h>

#include "../../seeds.h"
#include "naive_layout.h"

namespace dht::cluster {

namespace {

using naive::holders_of;
using naive::Layout;
using naive::Members;

constexpr std::string_view kZoneNames = "abcdefghijklmnop";

struct PlanInput {
  Layout now{};
  Members members{};
  std::vector<NodeId> silent{};
  std::size_t copies = 1;

  Layout plan() const { return plan_layout(now, members, silent, copies); }
  bool is_silent(std::size_t p) const { return std::ranges::count(silent, now[p].primary) != 0; }

  Layout without_silent(const Layout& layout) const {
    Layout result;
    for (std::size_t p = 0; p < layout.size(); ++p) {
      if (!is_silent(p)) result.push_back(layout[p]);
    }
    return result;
  }
};

/// Members with the ids 1, 2, 3 and so on. Each letter is the zone of one member.
Members in_zones(std::string_view letters) {
  Members members;
  for (std::size_t i = 0; i < letters.size(); ++i)
    members.push_back({NodeId{i + 1}, letters.substr(i, 1)});
  return members;
}

std::size_t copies_made(const Layout& before, const Layout& after) {
  return naive::score_holders(before, after, {})[2];
}

std::size_t copies_at(NodeId node, const Layout& layout) {
  return static_cast<std::size_t>(
      std::ranges::count_if(layout, [node](const PartitionHolders& one) { return holders_of(one).contains(node); }));
}

Members random_members(std::mt19937_64& random, std::size_t count) {
  const std::size_t zones = random() % 5 == 0 ? kZoneNames.size() : 1 + random() % 4;
  const bool take_turns = random() % 2 == 0;
  Members members;
  for (std::size_t i = 0; i < count; ++i)
    members.push_back({NodeId{random() | 1}, kZoneNames.substr((take_turns ? i : random()) % zones, 1)});
  return members;
}

/// Any node may hold any partition, and there may be too few or too many copies. Some nodes leave, and some are silent.
PlanInput random_cluster(std::mt19937_64& random, Members nodes, std::size_t partitions) {
  PlanInput cluster{.members = {nodes.back()}, .copies = 1 + random() % 4};
  const std::uint64_t leaving_percent = random() % 2 == 0 ? 0 : random() % 60;
  const std::uint64_t silent_percent = random() % 2 == 0 ? 0 : random() % 50;
  for (const ZonedMember& node : std::span(nodes).first(nodes.size() - 1)) {
    if (random() % 100 < silent_percent) {
      cluster.silent.push_back(node.id);
    } else if (random() % 100 >= leaving_percent) {
      cluster.members.push_back(node);
    }
  }
  nodes.resize(1 + random() % nodes.size());
  while (cluster.now.size() < partitions) {
    std::shuffle(nodes.begin() + static_cast<std::ptrdiff_t>(random() % nodes.size()), nodes.end(), random);
    cluster.now.push_back({nodes.front().id, {}});
    for (std::size_t i = random() % std::min<std::size_t>(nodes.size(), 4); i > 0; --i)
      cluster.now.back().backups.push_back(nodes[i].id);
  }
  return cluster;
}

/// The nodes have joined one after the other.
PlanInput grown_cluster(const Members& nodes, std::size_t partitions, std::size_t copies) {
  PlanInput cluster{.now = Layout(partitions, {nodes.front().id, {}}), .copies = copies};
  for (const ZonedMember& node : nodes) {
    cluster.members.push_back(node);
    cluster.now = cluster.plan();
  }
  return cluster;
}

/// A grown cluster in which a node has just joined, left or changed its zone, or all other zones are lost.
PlanInput changed_cluster(std::mt19937_64& random, const Members& nodes, std::size_t partitions) {
  PlanInput cluster = grown_cluster(nodes, partitions, 1 + random() % 4);
  const std::string_view zone = nodes.front().zone;
  const std::uint64_t change = random() % 4;
  if (change == 0) cluster.members.push_back({NodeId{2}, zone});
  if (change == 1) cluster.members.pop_back();
  if (change == 2) cluster.members.back().zone = "new";
  if (change == 3) std::erase_if(cluster.members, [&](const ZonedMember& one) { return one.zone != zone; });
  return cluster;
}

template <typename Check>
void for_many_clusters(std::uint64_t seeds, std::size_t most_nodes, std::size_t most_partitions, Check check) {
  for (std::uint64_t seed = 0; seed < testing::seeds(seeds); ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    const Members nodes = random_members(random, 2 + random() % (most_nodes - 1));
    const std::size_t partitions = 1 + random() % most_partitions;
    check(seed % 2 == 0 ? random_cluster(random, nodes, partitions) : changed_cluster(random, nodes, partitions),
          random);
  }
}

/// The difference between the largest and the smallest count of these members.
std::size_t spread(std::map<NodeId, std::size_t>& counts, const Members& members) {
  const auto [least, most] = std::ranges::minmax(members, {}, [&](const ZonedMember& one) { return counts[one.id]; });
  return counts[most.id] - counts[least.id];
}

/// Checks the rules 1, 2, 3 and 5.
void check_layout(const PlanInput& cluster, const Layout& layout) {
  std::map<std::string_view, Members> zones;
  std::map<NodeId, std::string_view> zone_of;
  for (const ZonedMember& member : cluster.members) {
    zones[member.zone].push_back(member);
    zone_of[member.id] = member.zone;
  }
  const std::size_t wanted = std::min(cluster.copies, cluster.members.size());
  std::map<NodeId, std::size_t> copies, primaries, backups;
  std::size_t wrong = 0;
  for (std::size_t p = 0; p < cluster.now.size(); ++p) {
    if (cluster.is_silent(p)) {
      wrong += layout.at(p) != cluster.now[p];
      continue;
    }
    std::set<std::string_view> used;
    for (const NodeId holder : holders_of(layout.at(p))) {
      used.insert(zone_of.at(holder));
      ++copies[holder];
      ++(holder == layout[p].primary ? primaries : backups)[holder];
    }
    wrong += holders_of(layout[p]).size() != wanted || layout[p].backups.size() + 1 != wanted;
    wrong += used.size() != std::min(wanted, zones.size()) || !std::ranges::is_sorted(layout[p].backups);
  }
  CHECK(wrong == 0);

  bool has_large_zone = false;
  for (const auto& [name, members] : zones) {
    CHECK(spread(copies, members) <= 1);
    has_large_zone = has_large_zone || members.size() * wanted > cluster.members.size();
  }
  CHECK(spread(primaries, cluster.members) <= 1);
  if (!has_large_zone) CHECK(spread(copies, cluster.members) <= 1);
  if (!has_large_zone && wanted == 2) CHECK(spread(backups, cluster.members) <= 1);
}

}  // namespace

TEST_CASE("without members or without partitions nothing changes") {
  const Layout now{{{1}, {{3}, {2}}}, {{2}, {}}};
  CHECK(plan_layout(now, {}, {}, 2) == now);
  CHECK(plan_layout({}, in_zones("a"), {}, 2).empty());
}

TEST_CASE("the last member is primary of all and has no backups") {
  CHECK(plan_layout({{{1}, {{2}}}, {{2}, {{1}}}}, in_zones("a"), {}, 2) == Layout{{{1}, {}}, {{1}, {}}});
}

TEST_CASE("two members are each other's backups, also in one zone") {
  const Layout expected{{{2}, {{1}}}, {{2}, {{1}}}, {{1}, {{2}}}, {{1}, {{2}}}};
  CHECK(plan_layout(Layout(4, {{1}, {}}), in_zones("ab"), {}, 2) == expected);
  CHECK(plan_layout(Layout(4, {{1}, {}}), in_zones("aa"), {}, 5) == expected);
}

TEST_CASE("a silent node stays primary of its partitions, and is no backup of others") {
  const PlanInput cluster{{{{3}, {{2}, {1}}}, {{2}, {{3}}}, {{1}, {{2}}}}, in_zones("ab"), {{3}}, 2};
  CHECK(cluster.plan() == Layout{{{3}, {{2}, {1}}}, {{2}, {{1}}}, {{1}, {{2}}}});
}

TEST_CASE("zones come before even shares: the only member of the second zone has a copy of everything") {
  const Layout layout = grown_cluster(in_zones("aaab"), 12, 2).now;
  CHECK(copies_at({4}, layout) == 12);
  CHECK(copies_at({1}, layout) == 4);
}

TEST_CASE("the naive planner finds no better holders, and no better primaries among them") {
  for_many_clusters(3000, 6, 5, [](const PlanInput& cluster, std::mt19937_64&) {
    const Layout before = cluster.without_silent(cluster.now);
    Layout after = cluster.without_silent(cluster.plan());
    CHECK(naive::score_holders(before, after, cluster.members) ==
          naive::best_holders(before, cluster.members, cluster.copies));
    CHECK(naive::score_primaries(before, after) == naive::best_primaries(before, after));
  });
}

TEST_CASE("any cluster is spread over its zones and members, and then stays as it is") {
  for_many_clusters(3000, 14, 64, [](PlanInput cluster, std::mt19937_64&) {
    const Layout layout = cluster.plan();
    check_layout(cluster, layout);
    cluster.now = layout;
    CHECK(cluster.plan() == layout);
  });
}

TEST_CASE("the layout does not depend on the order of nodes") {
  for_many_clusters(500, 12, 64, [](PlanInput cluster, std::mt19937_64& random) {
    const Layout layout = cluster.without_silent(cluster.plan());
    std::ranges::shuffle(cluster.members, random);
    std::ranges::shuffle(cluster.silent, random);
    for (PartitionHolders& partition : cluster.now)
      std::ranges::shuffle(partition.backups, random);
    CHECK(cluster.without_silent(cluster.plan()) == layout);
  });
}

TEST_CASE("a new plan after every move comes to an end, and makes no more copies than the first plan") {
  for_many_clusters(400, 12, 48, [](PlanInput cluster, std::mt19937_64& random) {
    const std::size_t planned = copies_made(cluster.now, cluster.plan());
    std::size_t made = 0;
    std::size_t moves = 0;
    for (Layout layout = cluster.plan(); layout != cluster.now; layout = cluster.plan()) {
      REQUIRE(++moves <= 3 * layout.size());
      std::size_t p = random() % layout.size();
      while (layout[p] == cluster.now[p])
        p = (p + 1) % layout.size();
      made += naive::new_copies(cluster.now[p], holders_of(layout[p]));
      cluster.now[p] = layout[p];
    }
    CHECK(made == planned);
  });
}

TEST_CASE("the first member of a grown cluster shares its partitions with all members of the other zones") {
  std::set<NodeId> partners;
  for (const PartitionHolders& partition : grown_cluster(in_zones("abcabcabcabc"), 1024, 2).now) {
    if (partition.primary == NodeId{1}) partners.insert(partition.backups.front());
  }
  CHECK(partners.size() == 8);
}

TEST_CASE("in a large cluster only a joining node gets copies, and only those of a leaving node are made again") {
  for (const auto& [partitions, copies] : {std::pair(4096U, 2U), std::pair(4096U, 3U), std::pair(64U, 2U)}) {
    PlanInput cluster{.now = Layout(partitions, {{1}, {}}), .copies = copies};
    for (std::uint64_t id = 1; id <= 300; ++id)
      cluster.members.push_back({NodeId{id}, kZoneNames.substr(id % 3, 1)});
    cluster.now = cluster.plan();
    check_layout(cluster, cluster.now);

    cluster.members.push_back({NodeId{301}, "a"});
    const Layout joined = cluster.plan();
    check_layout(cluster, joined);
    CHECK(copies_made(cluster.now, joined) == copies_at({301}, joined));

    cluster.members.resize(299);
    const Layout left = cluster.plan();
    check_layout(cluster, left);
    CHECK(copies_made(cluster.now, left) == copies_at({300}, cluster.now));
  }
}

TEST_CASE("the public planner spreads copies, and refuses lists that name a node twice") {
  const std::vector<PartitionHolders> layout(4, {.primary = NodeId{1}});
  const auto planned = dht::plan_layout(layout, {{NodeId{1}}, {NodeId{2}}}, 1);
  CHECK(std::ranges::count(planned, NodeId{2}, &PartitionHolders::primary) == 2);
  CHECK_THROWS_AS(dht::plan_layout(layout, {{NodeId{1}}}, 0), std::invalid_argument);
  CHECK_THROWS_AS(dht::plan_layout(layout, {{NodeId{1}}, {NodeId{1}}}, 1), std::invalid_argument);
  CHECK_THROWS_AS(dht::plan_layout({{NodeId{1}, {NodeId{1}}}}, {{NodeId{1}}}, 2), std::invalid_argument);
}

}  // namespace dht::cluster
