#include <doctest/doctest.h>

#include <dht/zones.h>

#include "maps.h"

namespace dht::testing {

namespace {

/// Four nodes and four partitions. The first three nodes are voters.
ClusterMap four_in(std::string_view zones, std::uint32_t replicas = 2) {
  ClusterMap map = with_zones(copied_map(4, replicas), zones);
  map.voters = {NodeId{1}, NodeId{2}, NodeId{3}};
  return map;
}

bool advises(const ClusterMap& map, std::string_view words) {
  return std::ranges::any_of(report_zones(map).advice,
                             [&](const std::string& line) { return line.find(words) != std::string::npos; });
}

}  // namespace

TEST_CASE("copies and voters in three zones survive the loss of one, and need no advice") {
  const ZoneReport report = report_zones(four_in("abcb"));
  CHECK(report.survives_loss);
  CHECK(report.advice.empty());
  CHECK(report.zones.at(1) == ZoneStatus{.name = "b", .members = 2, .voters = 1});
}

TEST_CASE("the default zone is the host") { CHECK(report_zones(four_in("")).zones.at(3).name == "host4"); }

TEST_CASE("the report names the zone that must not be lost, and what would help") {
  ClusterMap map;
  SUBCASE("one copy") {
    map = four_in("abcd", 1);
    CHECK(advises(map, "--replicas 2"));
  }
  SUBCASE("one zone") {
    map = four_in("aaaa");
    CHECK(advises(map, "Start members in 2 more zones"));
  }
  SUBCASE("two zones") {
    map = four_in("abab", 3);
    CHECK(advises(map, "Without zone \"a\" the voters would have no majority"));
    CHECK(advises(map, "only 2 zones for 3 copies. Start members in one more zone"));
  }
  SUBCASE("a partition has not moved yet") {
    map = four_in("abcc");
    CHECK(report_zones(map).zones.at(2).several_copies == 1);
    CHECK(advises(map, "only in zone \"c\""));
  }
  SUBCASE("a voter is down") {
    map = four_in("abcc", 3);
    map.nodes.edit(2).state = NodeState::down;
    CHECK(advises(map, "Voter \"n3\" is down"));
  }
  SUBCASE("a voter is down, but only a third zone would help") {
    map = four_in("abab");
    map.nodes.edit(2).state = NodeState::down;
    CHECK(advises(map, "would be refused. Start members in one more zone"));
  }
  SUBCASE("a zone is down, and three others live") {
    map = four_in("abcd");
    map.nodes.edit(2).state = NodeState::down;
    CHECK(advises(map, "Zone \"c\" is down"));
    CHECK(advises(map, "Voter \"n3\" is down"));
  }
  SUBCASE("a zone is down") {
    map = four_in("abcb");
    map.nodes.edit(2).state = NodeState::down;
    CHECK(advises(map, "Zone \"c\" is down"));
    CHECK(report_zones(map).advice.size() == 1);
  }
  SUBCASE("all holders of a partition are down") {
    map = copied_map(5, 2, 1);
    map.leader = NodeId{3};
    map.voters = {NodeId{3}, NodeId{4}, NodeId{5}};
    map.nodes.edit(0).state = map.nodes.edit(1).state = NodeState::down;
    CHECK(advises(map, "no living copy"));
  }
  CHECK_FALSE(report_zones(map).survives_loss);
}

}  // namespace dht::testing
