#include "leader/first_map.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "map/voters.h"
#include "plan/layout.h"

namespace dht::cluster {

ClusterMap first_map(ClusterId cluster, const ClusterSettings& settings, NodeId leader,
                     std::vector<NodeRecord> founders) {
  std::ranges::sort(founders, {}, &NodeRecord::id);
  std::vector<NodeId> ids;
  for (NodeRecord& founder : founders) {
    founder.state = NodeState::active;
    ids.push_back(founder.id);
  }
  const auto first = std::ranges::find(founders, leader, &NodeRecord::id);
  DHT_ASSERT(first != founders.end());
  ClusterMap map = found_cluster(cluster, settings, leader, first->name, first->address);
  map.nodes = std::move(founders);
  map.voters = plan_voters(map, ids);
  std::vector<ZonedMember> members;
  for (const NodeRecord& node : map.nodes)
    members.push_back({node.id, node.zone_name()});
  const std::vector<PartitionHolders> now(settings.partitions, {.primary = leader});
  const std::vector<PartitionHolders> planned = plan_layout(now, members, {}, settings.replicas);
  for (PartitionId partition = 0; partition < settings.partitions; ++partition) {
    map.partitions.edit(partition).primary = planned[partition].primary;
    map.partitions.edit(partition).backups = planned[partition].backups;
  }
  DHT_ASSERT(!violation(map));
  return map;
}

}  // namespace dht::cluster
