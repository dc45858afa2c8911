#include <algorithm>
#include <stdexcept>
#include <string>
#include <utility>

#include <dht/plan.h>

#include "plan/layout.h"

namespace dht {
namespace {

void check_distinct(std::vector<NodeId> nodes, const std::string& list) {
  std::ranges::sort(nodes);
  const auto twice = std::ranges::adjacent_find(nodes);
  if (twice != nodes.end()) throw std::invalid_argument("node " + to_string(*twice) + " is twice among the " + list);
}

}  // namespace

std::vector<PartitionHolders> plan_layout(std::vector<PartitionHolders> layout, std::vector<ZonedMember> members,
                                          std::size_t copies) {
  if (copies == 0) throw std::invalid_argument("a partition needs at least one copy");
  for (const ZonedMember& member : members) {
    if (member.weight == 0 || member.weight > kMostWeight)
      throw std::invalid_argument("a weight must be from 1 to " + std::to_string(kMostWeight));
  }
  std::vector<NodeId> ids(members.size());
  std::ranges::transform(members, ids.begin(), &ZonedMember::id);
  check_distinct(std::move(ids), "members");
  for (const PartitionHolders& partition : layout) {
    std::vector<NodeId> holders = partition.backups;
    holders.push_back(partition.primary);
    check_distinct(std::move(holders), "holders of a partition");
  }
  return cluster::plan_layout(std::move(layout), std::move(members), {}, copies);
}

}  // namespace dht
