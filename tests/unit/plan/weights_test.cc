#include <algorithm>
#include <map>
#include <random>
#include <stdexcept>
#include <vector>

#include <doctest/doctest.h>

#include <dht/plan.h>

namespace dht {
namespace {

TEST_CASE("copies and primaries follow the weights, and a second plan changes nothing") {
  constexpr std::size_t kPartitions = 1024;
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    std::vector<ZonedMember> members;
    double sum = 0;
    for (std::uint64_t id = 1; id <= 4 + seed % 8; ++id) {
      members.push_back({NodeId{id}, "zone", static_cast<std::uint32_t>(id <= 3 ? 400 : 50 + random() % 350)});
      sum += members.back().weight;
    }
    const std::size_t copies = 1 + seed % 3;
    const auto layout = plan_layout(std::vector(kPartitions, PartitionHolders{NodeId{1}}), members, copies);
    std::map<NodeId, double> primaries;
    std::map<NodeId, double> backups;
    for (const PartitionHolders& holders : layout) {
      ++primaries[holders.primary];
      for (const NodeId backup : holders.backups)
        ++backups[backup];
    }
    for (const ZonedMember& member : members) {
      const double share = kPartitions * (member.weight / sum);
      CHECK(primaries[member.id] == doctest::Approx(share).epsilon(0.05));
      CHECK(primaries[member.id] + backups[member.id] ==
            doctest::Approx(share * static_cast<double>(copies)).epsilon(0.05));
    }
    CHECK(plan_layout(layout, members, copies) == layout);
  }
}

TEST_CASE("any equal weights give the same plan, and extreme ones a complete plan") {
  const auto plan = [](std::uint32_t first, std::uint32_t others) {
    return plan_layout(std::vector(64, PartitionHolders{NodeId{1}}),
                       {{NodeId{1}, "a", first}, {NodeId{2}, "b", others}, {NodeId{3}, "c", others}}, 2);
  };
  CHECK(plan(7, 7) == plan(kDefaultWeight, kDefaultWeight));
  CHECK(std::ranges::count(plan(kMostWeight, 1), PartitionHolders{NodeId{1}, {NodeId{2}}}) == 32);
  CHECK(std::ranges::count(plan(1, kMostWeight), PartitionHolders{NodeId{2}, {NodeId{3}}}) == 32);
  CHECK_THROWS_AS(plan(0, 1), std::invalid_argument);
}

TEST_CASE("a copy needs its room on one member that does not hold it yet") {
  const NodeId a{1};
  const NodeId b{2};
  const NodeId c{3};
  const std::vector<SizedPartition> partitions{{{a}, 10}, {{a}, 100}, {{b, NodeId{9}}, 20}};
  CHECK(missing_room(partitions, {{a}, {b, 99}, {c, 99}}, 2) == RoomEstimate{130, 100});
  CHECK(missing_room(partitions, {{a, 20}, {b, 100}, {c, 10}}, 2) == RoomEstimate{130, 0});
  CHECK(missing_room(partitions, {{a, 19}}, 2) == RoomEstimate{20, 20});
  CHECK(missing_room(partitions, {}, 2) == RoomEstimate{});
}

}  // namespace
}  // namespace dht
