// SuspectPartitions: decides on the partitions of which a running holder may have lost unsynced writes.
//
// Such a *suspect* holder does not serve. If a *trusted* holder runs, it has every acknowledged write, so the suspect
// holders are removed, and catch up as learners. Otherwise the partition waits for the holders that are down, but at
// most for the patience. Then the newest suspect copy becomes the only holder. The raised floor of the partition tells
// that holder to serve, and tells all members of the possible loss.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <set>
#include <vector>

#include <dht/integrity.h>

#include "leader/leader_context.h"
#include "map/map_change.h"

namespace dht::cluster {

class SuspectPartitions {
 public:
  explicit SuspectPartitions(Duration patience) noexcept : patience_(patience) {}

  /// Call this after the changes of the members' states, and before failovers and moves.
  void resolve(const LeaderContext& context, MapChange& change);
  /// The partitions with a running suspect holder. They must not move, because a move may drop their trusted holders.
  const std::set<PartitionId>& partitions() const noexcept { return partitions_; }
  /// Counts the partitions that wait for a member that is down.
  const CopyFault& waiting() const noexcept { return waiting_; }

 private:
  struct Holder {
    NodeId node{};
    Epoch epoch = 0;
    SuspectCopy copy{};
  };

  void resolve(PartitionId partition, const std::vector<Holder>& suspects, const LeaderContext& context,
               MapChange& change);
  bool is_out_of_patience(const std::vector<Holder>& suspects, const LeaderContext& context) const;
  static void accept_newest(PartitionId partition, const std::vector<Holder>& suspects, const LeaderContext& context,
                            MapChange& change);

  Duration patience_;
  std::set<PartitionId> partitions_;
  CopyFault waiting_;
};

}  // namespace dht::cluster
