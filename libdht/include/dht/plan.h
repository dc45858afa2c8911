// plan_layout: computes where the leader would put the copies of each partition, for tools that show what a join or a
// leave would move.
//
// Thread rule: a pure function.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include <dht/types.h>

namespace dht {

struct PartitionHolders {
  NodeId primary{};
  std::vector<NodeId> backups{};

  bool operator==(const PartitionHolders&) const = default;
};

struct ZonedMember {
  NodeId id{};
  std::string_view zone{};

  bool operator==(const ZonedMember&) const = default;
};

/// Takes the present holders of each partition, and returns the planned holders. `members` share the partitions
/// afterwards, and all other holders give their copies away. `copies` includes the primary's copy. The plan spreads the
/// copies evenly over zones and members, with as few new copies as possible. Without members nothing changes. Throws
/// std::invalid_argument if `copies` is zero, or if a node is listed twice as a member or as a holder of one partition.
std::vector<PartitionHolders> plan_layout(std::vector<PartitionHolders> layout, std::vector<ZonedMember> members,
                                          std::size_t copies);

}  // namespace dht
