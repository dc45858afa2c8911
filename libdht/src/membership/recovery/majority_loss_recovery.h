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

#include "membership/drivers/membership_parts.h"
#include "membership/recovery/recovery_verdict.h"

namespace dht::cluster {

class MajorityLossRecovery {
 public:
  explicit MajorityLossRecovery(MembershipParts parts);

  /// This node must not hold a lease, unless it leads.
  Task<Status> run();
  /// Recovers from `base` without a survey, because a roll call has shown that the majority is lost.
  Task<Status> recover_from(ClusterMapPtr base);

  /// True if `map` is of this node's cluster under a new id, and this node has had no leader for several lease lengths.
  bool should_follow(const ClusterMap& map) const;
  /// Moves this node into the recovered cluster of `map`, as a member.
  Task<> follow(ClusterMapPtr map);

 private:
  MembershipParts parts_;
  LocalMember& member_;
  const Instant began_;
  Survey survey_{member_};
};

}  // namespace dht::cluster
