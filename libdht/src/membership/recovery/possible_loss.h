// PossibleLoss: tells in log and status which data may be lost, after this node's cluster was recovered from the loss
// of a majority. Some loss is always possible, because the lost members may have gone on without the survivors.
//
// The same holds for partitions that continue with a suspect copy (leader/integrity/suspect_partitions.h), and for a
// member that has followed another chain of maps (membership/member/peer_filter.h).
//
// Each member that lives through one of these tells this until its process ends or it moves to another cluster.
//
// Thread rule: the membership's strand; `text` from any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/space.h>

#include "membership/context/member_context.h"

namespace dht::cluster {

class PossibleLoss {
 public:
  explicit PossibleLoss(const MemberContext& member) : member_(member), seen_(member.map()) {}

  /// Looks at the node's map. Call this several times in each lease.
  void update(bool holds_lease);
  /// Call this with the warnings of the cluster.
  void note_forks(const std::vector<Warning>& warnings);
  /// Empty if nothing can be lost.
  std::string text() const;

 private:
  void on_new_map(const ClusterMapPtr& map);
  void note_suspect_primaries(const ClusterMap& before, const ClusterMap& map);
  std::string describe_unsynced(std::size_t most_partitions) const;
  std::string describe(std::size_t most_partitions) const;
  void publish();

  const MemberContext& member_;
  ClusterMapPtr seen_;
  /// By the wall clock: this node knows all maps that were chosen before this time. Unknown until its first lease.
  std::optional<std::uint64_t> informed_until_ms_;

  ClusterMapPtr before_recovery_;  ///< this node's last map before the latest recovery, or null
  std::optional<std::uint64_t> lost_after_ms_;
  std::vector<PartitionId> begun_empty_;
  std::vector<PartitionId> unsynced_;  ///< in ascending order
  std::uint64_t unsynced_before_ms_ = 0;
  std::set<std::string> forked_;  ///< the names, each in quotes

  mutable std::mutex mutex_;
  std::string text_;  ///< guarded by `mutex_`
};

}  // namespace dht::cluster
