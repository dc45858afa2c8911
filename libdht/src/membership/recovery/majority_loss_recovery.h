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

#include <string>
#include <vector>

#include "membership/drivers/membership_parts.h"
#include "membership/survey.h"

namespace dht::cluster {

struct RecoveryAnswer {
  std::string name{};  ///< of the member that was asked
  Greeting greeting{};
  bool lacks_claims = false;  ///< the directory lacks claims of this node that the answer remembers
};

struct RecoverySurvey {
  NodeId self{};
  ClusterMapPtr began_with{};  ///< this node's map when the survey began
  ClusterMapPtr newest{};      ///< `began_with`, or a newer map that this node had accepted as a voter
  std::vector<RecoveryAnswer> answers{};
};

struct RecoveryVerdict {
  std::string obstacle{};  ///< why the recovery is refused; or empty
  ClusterMapPtr base{};    ///< the map to recover from
};

/// `own` is this node's map at the end of the survey.
RecoveryVerdict judge_recovery(const RecoverySurvey& survey, const ClusterMap& own, bool is_leading);

/// True if `map` names `self` as primary of partitions that it does not have by its map `own`. This happens if the
/// cluster was recovered from an old map, and the partitions had moved after that map.
bool names_missing_partitions(const ClusterMap& map, const ClusterMap& own, NodeId self);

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
