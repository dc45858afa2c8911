// Disks come first: in a cluster with durable members, members in memory get copies and votes only where the durable
// members do not suffice. So a program that joins for a while takes no data off the disks. A cluster that evicts is
// exempt, because it is a cache.
//
// If fewer durable members are up than a partition has copies, the members in memory hold the missing copies. If a
// durable member is full, or no disk has room for a missing copy, they hold the share of one more zone. They also keep
// their copies until the durable members have received them.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <set>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/plan.h>

#include "leader/member_tracker.h"

namespace dht::cluster {

class DisksFirst {
 public:
  /// Changes the members that the planner gets. Removes those in memory if the durable members can hold all copies.
  /// Otherwise changes the zones, so that the planner keeps a copy of each partition on a disk. The zones of `members`
  /// stay valid as long as `map`.
  void apply(const ClusterMap& map, const MemberTracker& tracker, std::vector<ZonedMember>& members);
  /// Call this if `members` lack the room for a copy. The next `apply` then adds the members in memory.
  void note_shortage(const std::vector<ZonedMember>& members);

 private:
  bool has_left_out_members_ = false;

  /// The durable members at the time when one of them was full; empty if none was. Members in memory help until a
  /// durable member is added, or all of them are gone. If they helped only while a disk is full, the data would move
  /// back and forth.
  std::set<NodeId> too_small_;
};

/// Removes candidates in memory, except the leader and those that are needed for `kFewestSafeVoters`.
std::vector<NodeId> prefer_durable_voters(const ClusterMap& map, std::vector<NodeId> candidates);

}  // namespace dht::cluster
