// choose_exchanges: evens out the members' bytes. In an *exchange* a full member gives a heavy copy to an emptier
// member, and takes a light copy from it. The two members swap their roles in both partitions, so every member keeps
// its numbers of copies and of primaries, and `plan_layout` leaves the result alone.
//
// A member's *fill* is its bytes over its share of all bytes. Each exchange lowers the higher fill of its two members,
// so the exchanges of a table that does not change come to an end.
//
// Thread rule: a pure function.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include <dht/plan.h>

namespace dht::cluster {

struct WeighedPartition {
  std::uint64_t bytes = 0;       ///< of one copy
  bool may_move = true;          ///< if true, all holders are members
  bool was_large = false;        ///< it may grow again, so it is the last choice for a light copy
  Revision changed_in = 0;       ///< the copy that has rested longest is the first choice for a light one
  std::vector<NodeId> barred{};  ///< these must not take it
};

struct LoadedMember {
  NodeId id{};
  std::string_view zone{};
  bool is_durable = false;  ///< no copy goes from a disk into memory
  double share_bytes = 1;
  // The range of the fill over some time. A giver counts with the low end, and a taker with the high end.
  double least_fill = 1;
  double most_fill = 1;
  std::uint64_t room_bytes = kUnlimitedRoom;
  bool refuses_puts = false;
  std::vector<PartitionId> heavy{};  ///< the copies that it may give
};

struct Exchange {
  NodeId giver{};
  NodeId taker{};
  PartitionId heavy = 0;  ///< goes from the giver to the taker
  PartitionId light = 0;  ///< goes the other way

  bool operator==(const Exchange&) const = default;
};

enum class ExchangeGoal : std::uint8_t {
  relieve,  ///< only the members that refuse puts give, down to their shares
  begin,    ///< like `finish`, if a member can give that has 1.15 times its share, and at least 4 MiB too much
  finish,   ///< all members give down to 1.05 times their shares
};

/// `layout` and `partitions` are by partition, and `members` in ascending order of id. The result has no partition
/// twice, keeps each partition's spread over the zones, and moves at most `budget_bytes`.
std::vector<Exchange> choose_exchanges(std::span<const PartitionHolders> layout,
                                       std::span<const WeighedPartition> partitions, std::vector<LoadedMember> members,
                                       ExchangeGoal goal, std::uint64_t budget_bytes = kUnlimitedRoom);

}  // namespace dht::cluster
