#include "membership/recovery/recovery_verdict.h"

#include <algorithm>
#include <set>

#include "agreement/quorum.h"
#include "map/map_change.h"
#include "map/node_roles.h"

namespace dht::cluster {

RecoveryVerdict judge_recovery(const RecoverySurvey& survey, const ClusterMap& own, bool is_leading) {
  ClusterMapPtr newest = survey.newest;
  std::set<NodeId> survivors{survey.self};
  for (const auto& [name, greeting, lacks_claims] : survey.answers) {
    const wire::Answer& answer = greeting.answer;
    const bool is_superseded = lacks_claims && !answer.is_forked;
    if ((greeting.error && !is_superseded) || !answer.map || !answer.map->is_or_was(own.cluster)) continue;
    // Two recoveries would make two clusters. This node answers itself if the map also has it under a former id.
    if (answer.hello.recovers && answer.hello.who != survey.self)
      return {name + " was asked to recover at the same time; send the request again, to one node only"};
    if (answer.map->cluster != own.cluster)
      return {"the cluster was recovered already, at " + name + ": this node follows by itself"};
    if (answer.hello.holds_lease && !is_leading) return {name + " holds a lease, so a majority of the voters runs"};
    if (lacks_claims) return {"the directory of this node is an old copy; recover the cluster at " + name + " instead"};
    survivors.insert(answer.hello.who);
    // A map counts even if a voter has only accepted it, because nodes may have acted on it.
    for (const ClusterMapPtr& map : {answer.map, answer.reply ? answer.reply->map : nullptr}) {
      if (map && is_newer(*map, *newest)) newest = map;
    }
  }
  if (own.cluster != survey.began_with->cluster || own.revision > survey.began_with->revision)
    return {"the cluster has changed meanwhile, so it has a leader"};
  if (!has_joined(*newest, survey.self))
    return {"this node is not a member of its cluster; recover the cluster at another node"};
  // During a change of voters, a majority of the old voters and a majority of the new voters are needed.
  if (agreement::is_quorum(*newest, survivors) && agreement::is_quorum(own, survivors)) {
    if (own.nodes.size() == 1) return {"this node is the only member of its cluster, so no majority is lost"};
    if (is_leading) return {"a majority of the voters answers, and this node leads them"};
    return {
        "a majority of the voters answers, and elects a leader within seconds. If no leader is elected, tell each node "
        "the addresses of the others (join)"};
  }
  return {.base = newest};
}

bool names_missing_partitions(const ClusterMap& map, const ClusterMap& own, NodeId self) {
  const SharedList<PartitionRecord>& known = own.partitions;
  return !std::equal(known.begin(), known.end(), map.partitions.begin(), map.partitions.end(),
                     [self](const PartitionRecord& ours, const PartitionRecord& theirs) {
                       // A learner's copy is complete only if this learner has then become the primary.
                       const bool has_learned = ours.has_learner(self) && is_recovered_after(theirs, ours);
                       return theirs.primary != self || ours.is_held_by(self) || has_learned;
                     });
}

}  // namespace dht::cluster
