// ByteBalancer: decides when members exchange copies (plan/exchanges.h). It watches the reported sizes while the
// cluster is at rest, and acts only on sizes that have lasted for a whole window. A new leader begins with an empty
// window.
//
// Thread rule: that of the Leader.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "leader/moves/target_layout.h"
#include "leader/room/room.h"
#include "plan/exchanges.h"

namespace dht::cluster {

class ByteBalancer {
 public:
  /// Returns the exchanges that should begin now. Call this at each tick while no map is proposed. `plan`
  /// must be up to date with `map`.
  std::vector<Exchange> update(const ClusterMap& map, const MoveInputs& inputs, const TargetLayout& plan);
  /// False if the last search for an exchange that relieves a full member has found none.
  bool may_relieve() const noexcept { return may_relieve_; }

 private:
  /// The extremes of the samples since some time.
  struct Window {
    struct Load {
      double least_fill;
      double most_fill;
      double least_share_bytes;
    };
    std::optional<Instant> since{};
    std::map<NodeId, Load> loads{};
    LargePartitions least_bytes{};  ///< only the partitions that were large in every sample

    void add(const std::vector<LoadedMember>& members, const LargePartitions& large, Instant now);
    bool has_lasted(Duration length, Instant now) const { return since && now - *since >= length; }
  };

  /// A member has given a copy away, or was to take it, which may have failed.
  struct Involvement {
    Instant last{};
    Duration urgent_pause{};  ///< until it may take the copy from a member that refuses puts; grows each time
  };

  /// What the exchanges have moved in one day, among the same number of members.
  struct Spending {
    Instant until{};
    std::size_t members = 0;
    std::uint64_t bytes = 0;
    std::vector<std::pair<Exchange, std::uint64_t>> last_round{};  ///< with the bytes of the heavy copies
  };

  std::vector<Exchange> choose(const Window& window, ExchangeGoal goal, std::vector<LoadedMember> members,
                               const ClusterMap& map, const MoveInputs& inputs, const TargetLayout& plan);

  Revision revision_ = 0;  ///< of the map in all samples
  SharedList<PartitionRecord> last_seen_;
  std::vector<Revision> changed_in_;  ///< by partition; includes the planner's moves, which an exchange must not undo
  Instant next_sample_{Duration::min()};
  Window usual_;
  Window urgent_;  ///< a short one, while a member refuses puts
  bool is_under_way_ = false;
  bool may_relieve_ = true;
  Spending spent_;
  // Sizes come in waves, so these are remembered for over a week.
  std::map<PartitionId, Instant> large_at_;
  std::map<std::pair<PartitionId, NodeId>, Involvement> involved_;
};

}  // namespace dht::cluster
