#include "simulation/properties/rest.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "maps.h"

namespace dht::testing::simulation {
namespace {

/// The statuses of both nodes when all is as the map says.
std::vector<NodeStatus> statuses(const ClusterMap& map) {
  std::vector<NodeStatus> both(2);
  for (std::size_t i = 0; i < both.size(); ++i) {
    both[i].id = NodeId{i + 1};
    both[i].name = "node" + std::to_string(i + 1);
    both[i].map = shared(map);
    for (PartitionId partition = 0; partition < map.partitions.size(); ++partition) {
      if (map.partitions[partition].primary == both[i].id) both[i].serving.push_back(partition);
    }
  }
  return both;
}

TEST_CASE("members with the same map that serve their partitions are at rest, and have even shares") {
  CHECK_FALSE(unrest(statuses(map_of_two())));
  CHECK_FALSE(unevenness(statuses(map_of_two())));
}

TEST_CASE("a cluster is not at rest while a member has an older map") {
  std::vector<NodeStatus> both = statuses(map_of_two());
  ClusterMap older = map_of_two();
  older.revision = 4;
  both[1].map = shared(older);
  CHECK(unrest(both) == "node1 has revision 5 of the map, and node2 has 4");
}

TEST_CASE("a cluster is not at rest while a member is not in the map, not active, or not running") {
  const ClusterMap map = map_of_two();
  std::vector<NodeStatus> both = statuses(map);
  both[1].id = NodeId{3};
  CHECK(unrest(both) == "node2 is not in the map");
  for (const NodeState state : {NodeState::joining, NodeState::leaving, NodeState::down}) {
    ClusterMap changing = map;
    changing.nodes.edit(1).state = state;
    CHECK(unrest(statuses(changing)) == "node2 is still " + std::string(to_string(state)));
  }
  both = statuses(map);
  both.pop_back();
  CHECK(unrest(both) == "node2 is active and does not run");
  CHECK(unrest({}) == "no member runs");
}

TEST_CASE("a cluster is not at rest while voters change, or a partition moves or is not served") {
  ClusterMap map = map_of_two();
  map.next_voters = {NodeId{1}, NodeId{2}};
  CHECK(unrest(statuses(map)) == "the voters are changing");
  map = map_of_two();
  map.partitions.edit(3).learners = {{NodeId{2}, 5}};
  CHECK(unrest(statuses(map)) == "partition 3 is on the move");
  std::vector<NodeStatus> both = statuses(map_of_two());
  both[1].serving.pop_back();
  CHECK(unrest(both) == "node2 does not serve partition 7, which is its own");
}

TEST_CASE("shares may differ by one, and not by more") {
  ClusterMap map = map_of_two();
  map.partitions.edit(4).primary = NodeId{1};
  CHECK(unevenness(statuses(map)) == "node1 is primary for 5 partitions, and node2 for 3");
  map = map_of_two();
  map.partitions.erase(map.partitions.size() - 1);
  CHECK_FALSE(unevenness(statuses(map)));
}

}  // namespace
}  // namespace dht::testing::simulation
