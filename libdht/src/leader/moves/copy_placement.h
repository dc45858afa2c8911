// place_copies: changes a plan so that each new copy fits on its receiver.
//
// - A missing copy goes to another member than the planned one, if need be in a zone that has a copy already. It takes
//   the lowest level that has room, and stays missing above the level of its purpose.
// - A copy that only evens out shares stays where it is.
// - The most urgent copies get the room first.
//
// The planner itself ignores room. So changing figures never move a copy back and forth, and after this step the plan
// has no move that cannot begin. While copies wait for room, the step runs once in each lease.
//
// If a copy fits nowhere, a leaving or draining member may keep its own, but never gets a new one. A leaving member
// gives up a copy without a replacement only after the other holders have acknowledged the map of the leave, because a
// member that has just crashed still counts as alive.
//
// The map does not say why a copy is missing, so the leader remembers which partitions a failure has hit. A new leader
// assumes a failure if a member is down, and otherwise a planned stop.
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
