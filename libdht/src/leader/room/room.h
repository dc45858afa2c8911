// RoomSurvey: the leader's estimate of the size of each partition, and of the room that each member has when the copies
// in flight have arrived. Both count entries without compression (`footprint_bytes`).
//
// Reports are old, so the receiver has the last word (node/session/replication/copy_gate.h), and RoomDoubt corrects the
// estimate.
//
// Each heartbeat has the member's Space, the sum of its copies' sizes, and up to 32 copies that are much larger than
// the rest. The estimate assumes that all disks compress alike, and stays 1/128 below each level (map/space_levels.h).
// The warnings, the checks of a leave and of `set-copies`, and `dht plan` all judge it with `missing_room`
// (dht/plan.h).
//
// Thread rule: a plain value.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <dht/plan.h>

#include "leader/leader_context.h"
#include "map/space_levels.h"

namespace dht::cluster {

/// True if any member limits the copies that it takes. Otherwise no survey is needed.
bool has_limits(const ClusterMap& map, const MemberTracker& members);
/// The active members that answer.
std::vector<NodeId> answering_members(const ClusterMap& map, const LeaderContext& context);
/// The active members that answer, and are not draining.
std::vector<NodeId> staying_members(const ClusterMap& map, const LeaderContext& context);
/// For a cluster that does not evict.
bool refuses_puts(const NodeReport& report);

/// The bytes of one copy, by partition.
using LargePartitions = std::map<PartitionId, std::uint64_t>;
/// The partitions that members report as clearly larger than their others.
LargePartitions large_partitions(const ClusterMap& map, const MemberTracker& members);

class RoomSurvey {
 public:
  RoomSurvey(const ClusterMap& map, const MemberTracker& members);

  std::uint64_t size(PartitionId partition) const { return sizes_[partition]; }
  /// What the learners of full copies have not received yet.
  std::uint64_t in_flight_bytes() const noexcept { return in_flight_bytes_; }
  /// A member that has not reported has kUnlimitedRoom.
  std::uint64_t room(NodeId node, CopyPurpose purpose) const;
  /// An old copy needs only what it has missed. So it may try to catch up, unless the member has run short.
  bool may_catch_up(NodeId node) const;
  void reserve(NodeId node, std::uint64_t bytes);

  /// The arguments of `missing_room`. Learners count as holders, and the room is that for a rebalancing.
  SizedPartition sized(PartitionId partition, const ClusterMap& map) const;
  std::vector<MemberRoom> rooms_of(const std::vector<NodeId>& nodes) const;
  /// Returns the figures, for an error message, if `nodes` alone cannot hold `copies` of each partition. Otherwise
  /// empty.
  std::string why_too_small(const std::vector<NodeId>& nodes, std::size_t copies, const ClusterMap& map) const;

 private:
  struct Room {
    std::array<std::uint64_t, kCopyPurposes.size()> bytes{};
    bool may_catch_up = true;
  };

  std::vector<std::uint64_t> sizes_;
  std::uint64_t in_flight_bytes_ = 0;
  std::map<NodeId, Room> rooms_;  ///< only of the members with a limit
};

}  // namespace dht::cluster
