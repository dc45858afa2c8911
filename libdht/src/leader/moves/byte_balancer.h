// ByteBalancer: decides when members exchange copies (plan/exchanges.h). It watches the reported sizes while the
// cluster is at rest, and acts only on sizes that have lasted for a whole window. A new leader begins with an empty
// window.
//
// These rules keep a copy from moving back and forth:
// - The window is a minute, and each new map begins it again. The heavy copy must have had three quarters of its size
//   all that time. Only the copies that a heartbeat lists can be heavy, so uniform data moves nothing.
// - For eight days a copy does not return to a member that has given it, or that failed to take it. If the giver
//   refuses puts, the pause is a minute, and grows eightfold each time.
// - A taker keeps an eighth of its bytes as room, unless the giver refuses puts.
// - A day's exchanges have a budget, which a join, a leave or a new leader renews.
// - Sizes are those of the entries, because disks compress unequally. The disk decides only whether a copy fits.
//
// Both copies of an exchange begin together, but the light one waits if the giver has no room yet. If the heavy one
// does not fit, or the members change, the leader removes its learner, and a new plan evens out the numbers. A new
// leader knows neither the pauses nor the exchanges in flight. So it lets a large partition with a holder too many lose
// its fullest holder, which usually is the giver.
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
