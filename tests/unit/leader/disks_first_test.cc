#include "leader/moves/disks_first.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace dht::cluster::disks {
namespace {

/// Each letter is a member with the id 1, 2 and so on: 'd' is durable, and 'm' is in memory.
ClusterMap map_of(std::string_view kinds) {
  ClusterMap map{.settings = {.replicas = 2}, .leader = NodeId{1}, .voters = {NodeId{1}}};
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    const std::string name = "n" + std::to_string(i);
    map.nodes.insert(i, {NodeId{i + 1}, name, {name, 1}, NodeState::active, kinds[i] == 'd'});
  }
  return map;
}

std::size_t holders(DisksFirst& rule, const ClusterMap& map, const MemberTracker& tracker) {
  std::vector<ZonedMember> members;
  for (const NodeRecord& node : map.nodes)
    members.push_back({node.id, node.zone_name()});
  rule.apply(map, tracker, members);
  return members.size();
}

std::size_t voters(std::string_view kinds) {
  std::vector<NodeId> all;
  for (std::size_t i = 0; i < kinds.size(); ++i)
    all.push_back(NodeId{i + 1});
  return prefer_durable_voters(map_of(kinds), all).size();
}

TEST_CASE("members in memory help a full disk until a durable member is added") {
  const ClusterMap map = map_of("ddmm");
  const ClusterMap grown = map_of("ddmmd");
  MemberTracker tracker(NodeId{1}, grown);
  DisksFirst rule;
  CHECK(holders(rule, map, tracker) == 2);
  tracker.take_report(*tracker.find(NodeId{2}), {}, 1);
  CHECK(tracker.take_report(*tracker.find(NodeId{2}), {.is_full = true}, 1));
  CHECK(holders(rule, map, tracker) == 4);
  tracker.take_report(*tracker.find(NodeId{2}), {}, 1);
  CHECK(holders(rule, map, tracker) == 4);
  SUBCASE("a durable member is added") { CHECK(holders(rule, grown, tracker) == 3); }
  SUBCASE("later visitors find the disks empty") {
    CHECK(holders(rule, map_of("dd"), tracker) == 2);
    CHECK(holders(rule, map, tracker) == 2);
  }
}

TEST_CASE("in a cluster that evicts, all members hold copies") {
  ClusterMap map = map_of("ddmm");
  map.settings.when_full = WhenFull::evict;
  DisksFirst rule;
  CHECK(holders(rule, map, MemberTracker(NodeId{1}, map)) == 4);
}

TEST_CASE("members in memory vote only to fill three places, or as the leader") {
  CHECK(voters("mmmmm") == 5);
  CHECK(voters("dmmmm") == 3);
  CHECK(voters("dddmm") == 3);
  CHECK(voters("mdddm") == 4);
}

}  // namespace
}  // namespace dht::cluster::disks
