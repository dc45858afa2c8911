// plan_layout: computes where the leader would put the copies of each partition, for tools that show what a join or a
// leave would move. missing_room: computes whether these copies would fit.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include <dht/defaults.h>
#include <dht/shared_string.h>
#include <dht/types.h>

namespace dht {

struct PartitionHolders {
  NodeId primary{};
  std::vector<NodeId> backups{};

  bool operator==(const PartitionHolders&) const = default;
};

struct ZonedMember {
  NodeId id{};
  SharedString zone{};
  std::uint32_t weight = kDefaultWeight;  ///< see `NodeOptions::weight`

  bool operator==(const ZonedMember&) const = default;
};

/// Takes the present holders of each partition, and returns the planned holders. `members` share the partitions
/// afterwards, and all other holders give their copies away. `copies` includes the primary's copy. The plan spreads the
/// copies evenly over zones, and over members by their weights, with as few new copies as possible. Without members
/// nothing changes. Throws std::invalid_argument if `copies` is zero, a weight is impossible, or a node is listed twice
/// as a member or as a holder of one partition.
std::vector<PartitionHolders> plan_layout(std::vector<PartitionHolders> layout, std::vector<ZonedMember> members,
                                          std::size_t copies);

inline constexpr std::uint64_t kUnlimitedRoom = ~std::uint64_t{0};

struct MemberRoom {
  NodeId id{};
  std::uint64_t bytes = kUnlimitedRoom;  ///< see `MemberStatistics::room_bytes`
};

struct SizedPartition {
  std::vector<NodeId> holders{};
  std::uint64_t bytes = 0;  ///< of one copy; see `footprint_bytes`
};

struct RoomEstimate {
  std::uint64_t needed_bytes = 0;   ///< of all new copies
  std::uint64_t missing_bytes = 0;  ///< of the new copies that fit nowhere

  bool operator==(const RoomEstimate&) const = default;
};

/// Estimates whether `members` alone can hold `copies` copies of each partition, or one each if they are fewer. Zones
/// and weights do not matter, because a copy goes to any member with room rather than stay missing.
RoomEstimate missing_room(std::span<const SizedPartition> partitions, std::vector<MemberRoom> members,
                          std::size_t copies);

}  // namespace dht
