// MemberMask: a set of members in one word, so that each request can carry the followers of its partition. With more
// than 64 members, some share a bit.
//
// Thread rule: use a MemberBits from one thread at a time.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <dht/cluster_map.h>

namespace dht::node {

using MemberMask = std::uint64_t;
inline constexpr std::size_t kMemberBits = 64;

void for_each_bit(MemberMask mask, auto visit) {
  for (; mask != 0; mask &= mask - 1)
    visit(static_cast<std::size_t>(std::countr_zero(mask)));
}

/// Gives each member a bit, which it keeps while the map lists it.
class MemberBits {
 public:
  MemberMask followers_of(PartitionId partition, const ClusterMap& map) {
    MemberMask mask = 0;
    for (const NodeId backup : map.partitions[partition].backups)
      mask |= bit_of(backup, map);
    for (const LearnerRecord& learner : map.partitions[partition].learners)
      mask |= bit_of(learner.node, map);
    return mask;
  }
  MemberMask primary_of(PartitionId partition, const ClusterMap& map) {
    return bit_of(map.partitions[partition].primary, map);
  }

 private:
  MemberMask bit_of(NodeId member, const ClusterMap& map) {
    auto at = std::ranges::find(members_, member);
    if (at == members_.end())
      at = std::ranges::find_if(members_, [&map](NodeId id) { return map.find(id) == nullptr; });
    if (at == members_.end()) at = members_.emplace(at);
    *at = member;
    return MemberMask{1} << (static_cast<std::size_t>(at - members_.begin()) % kMemberBits);
  }

  std::vector<NodeId> members_;
};

}  // namespace dht::node
