// place_copies: changes a plan so that each new copy fits on its receiver.
//
// - A missing copy goes to another member than the planned one, if need be in a zone that has a copy already. It takes
//   the lowest level that has room, and stays missing above the level of its purpose.
// - A copy that only evens out shares stays where it is.
// - The most urgent copies get the room first.
//
// Thread rule: a pure function.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <vector>

#include "leader/room/room.h"

namespace dht::cluster {

struct CopyPlacement {
  PartitionId partition = 0;
  std::vector<NodeId> present{};  ///< the members that have or get a copy already, the best first
  std::vector<NodeId> planned{};
  std::size_t lost = 0;          ///< the number of copies that failures have cost
  std::vector<NodeId> placed{};  ///< the result; shorter than `planned` if copies stay missing
};

/// `members` are in ascending order of id. Returns a `no_room_for_share` for each member that is too small.
std::map<NodeId, Warning> place_copies(std::span<CopyPlacement> placements, std::span<const ZonedMember> members,
                                       std::size_t minimum, RoomSurvey& survey);

}  // namespace dht::cluster
