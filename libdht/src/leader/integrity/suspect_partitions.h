// SuspectPartitions: decides on the partitions of which a running holder may have lost acknowledged writes.
//
// A *suspect* holder has skipped syncs, and does not serve. If a *trusted* holder runs, it has every acknowledged
// write, so the suspect holders are removed, and catch up as learners. Otherwise the partition waits for the holders
// that are down, but at most for the patience. Then the newest suspect copy becomes the only holder. The raised floor
// of the partition tells that holder to serve, and tells all members of the possible loss.
//
// An *uncompared* holder has synced, but has not stopped cleanly. At most one disk loses synced writes, so the newer of
// any two current copies is complete, and an ordinary take-over ends the doubt. Until then no holder is removed. Only
// if no second holder answers does the copy count as suspect. A sole holder is compared with the old copies.
// Nobody waits for the one member whose disk is known to be bad, because the other disks have then lost nothing.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <map>
#include <set>
#include <vector>

#include <dht/integrity.h>

#include "leader/leader_context.h"
#include "leader/requests/forget_requests.h"
#include "map/map_change.h"

namespace dht::cluster {

class SuspectPartitions {
 public:
  SuspectPartitions(Duration patience, const ForgetRequests& forgets) noexcept
      : patience_(patience), forgets_(forgets) {}

  /// Call this after the changes of the members' states, and before failovers and moves.
  void resolve(const LeaderContext& context, MapChange& change);
  /// The partitions with a running suspect holder. They must not move, because a move may drop their trusted holders.
  const std::set<PartitionId>& partitions() const noexcept { return partitions_; }
  /// Counts the partitions that wait for a member that is down.
  const CopyFault& waiting() const noexcept { return waiting_; }
  /// See `MembershipView::confirmed_copies`.
  std::vector<RetainedCopy> confirmed_copies(NodeId node) const;

 private:
  struct Holder {
    NodeId node{};
    Epoch epoch = 0;
    SuspectCopy copy{};
    bool has_synced = false;  ///< the copy is only uncompared
  };

  void resolve(PartitionId partition, const std::vector<Holder>& suspects, const LeaderContext& context,
               MapChange& change);
  /// Returns false if no take-over can compare the copies.
  bool arrange_comparison(PartitionId partition, const std::vector<Holder>& suspects, const LeaderContext& context,
                          MapChange& change) const;
  void compare_with_old_copies(PartitionId partition, const Holder& holder, NodeId bad_disk,
                               const LeaderContext& context, MapChange& change);
  void note_waiting(PartitionId partition, NodeId holder, NodeId absent);
  bool is_out_of_patience(const std::vector<Holder>& suspects, const LeaderContext& context) const;
  static void accept_newest(PartitionId partition, const std::vector<Holder>& suspects, const LeaderContext& context,
                            MapChange& change);

  Duration patience_;
  const ForgetRequests& forgets_;
  std::set<PartitionId> partitions_;
  CopyFault waiting_;
  Instant resolved_at_{Duration::min()};
  /// For an uncompared sole holder: reports with this map or a later one list all other copies as old copies.
  std::map<PartitionId, Revision> alone_since_;
  std::map<NodeId, std::vector<RetainedCopy>> confirmed_;
};

}  // namespace dht::cluster
