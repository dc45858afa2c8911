// Decides whether a member may recover its cluster by force, and whether it can follow the recovery of another member.
//
// Thread rule: pure functions.
#pragma once

#include <string>
#include <vector>

#include "membership/member/survey.h"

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

}  // namespace dht::cluster
