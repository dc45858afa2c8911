// MajorityLossRecovery: recovers a cluster by force. If a majority of the voters is lost, an operator lets one
// remaining member decide alone.
//
//   survey   asks every member for the newest map that it knows, and whether it holds a lease
//   decide   gives the cluster a new id, and makes this node its only voter
//
// All members keep their roles. A member that hears of the cluster's new id follows: it continues under the new id,
// with the copies that it has. Votes and leases under the old id do not count under the new one.
//
// Thread rule: the membership's strand.
#pragma once

#include <cstddef>
#include <set>
#include <string>

#include <dht/membership.h>

#include "membership/drivers/membership_parts.h"

namespace dht::cluster {

class MajorityLossRecovery {
 public:
  explicit MajorityLossRecovery(MembershipParts parts);

  /// Begins a recovery. Calls `done` once. This node must not hold a lease, unless it leads.
  void start(StatusHandler done);
  /// Recovers from `base` without a survey, because a roll call has shown that the majority is lost.
  void recover_from(const ClusterMap& base, StatusHandler done);
  bool is_running() const noexcept { return done_ || is_founding_; }
  /// True while the node moves into the recovered cluster.
  bool is_following() const noexcept { return is_following_; }

  /// True if `map` is of this node's cluster under a new id, and this node has had no leader for several lease lengths.
  bool should_follow(const ClusterMap& map) const;
  /// True if `map` names this node as primary of partitions that it does not have. This happens if the cluster was
  /// recovered from an old map, and the partitions had moved after that map.
  bool names_missing_partitions(const ClusterMap& map) const;
  /// Moves this node into the recovered cluster of `map`, as a member.
  void follow(const ClusterMapPtr& map);

 private:
  void on_word(const NodeRecord& from, std::error_code error, const wire::Answer& answer);
  void consider(const ClusterMapPtr& map);
  void decide();

  MembershipParts parts_;
  LocalMember& member_;
  const Instant began_;
  bool is_following_ = false;
  bool is_founding_ = false;  ///< the new map is being written to disk
  StatusHandler done_;
  std::size_t outstanding_ = 0;
  std::string obstacle_;        ///< why the recovery is refused; or empty
  Revision asked_at_ = 0;       ///< the revision of this node's map when the recovery began
  ClusterMapPtr newest_;        ///< the newest map that this node or an answering member knows or has accepted
  std::set<NodeId> survivors_;  ///< this node and the members that have answered
};

}  // namespace dht::cluster
