// TargetLayout: the plan of which nodes should hold each partition. A plan is kept as long as it can be carried out,
// because to check a plan costs much less than to make a new one.
//
// The planner's *ideal* layout ignores room. The *target* is the part of it that fits (copy_placement.h). Room changes
// all the time, so the target is renewed in each lease until the ideal is reached.
//
// Exchanges (plan/exchanges.h) change a plan that is reached. The map does not record them. So a new leader
// must guess: if a large partition has a holder too many, the fullest holder goes.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "leader/moves/copy_placement.h"
#include "leader/moves/disks_first.h"
#include "leader/moves/move_inputs.h"
#include "plan/exchanges.h"
#include "plan/layout.h"

namespace dht::cluster {

class TargetLayout {
 public:
  explicit TargetLayout(bool balances_bytes) noexcept : balances_bytes_(balances_bytes) {}

  /// Keeps the plan if possible. Makes a new plan, and returns true, if one of these holds:
  /// - Moves from `map` cannot reach the present plan.
  /// - The set of nodes that can hold partitions, their zones or weights, or the set of silent or slow nodes has
  /// changed.
  /// - Members report additional old copies or other outliers, or the number of copies has changed.
  bool update(const ClusterMap& map, const MoveInputs& inputs);
  /// The planned nodes of each partition. Empty before the first `update`.
  const std::vector<PartitionHolders>& target() const noexcept { return target_; }
  /// The partitions that have learners, or other holders than planned, in the map of the last `update`.
  const std::set<PartitionId>& unsettled() const noexcept { return unsettled_; }
  /// Makes the next `update` renew the target.
  void note_room_news() noexcept { next_fit_ = Instant{Duration::min()}; }
  /// See `DisksFirst::note_shortage`.
  void note_shortage() { disks_first_.note_shortage(members_); }
  /// When to call `update` again, if copies wait for room.
  std::optional<Instant> retry_at() const noexcept {
    return without_room_.empty() && too_small_.empty() ? std::nullopt : std::optional(next_fit_);
  }
  /// The bytes of the missing copies that fit nowhere, by partition.
  const std::map<PartitionId, std::uint64_t>& without_room() const noexcept { return without_room_; }
  const std::map<NodeId, Warning>& too_small() const noexcept { return too_small_; }

  bool balances_bytes() const noexcept { return balances_bytes_; }
  /// The members that share the partitions, in ascending order of id.
  const std::vector<ZonedMember>& members() const noexcept { return members_; }
  /// False if a lack of room keeps the partition from its planned holders.
  bool is_ideal(PartitionId p) const { return !ideal_.contains(p); }
  /// No partition of `map` may be unsettled, and the exchanged ones must be ideal.
  void add(const std::vector<Exchange>& exchanges, const ClusterMap& map);
  /// True for the learner of an exchange that has yielded to a repair, join or leave.
  bool is_cancelled(PartitionId p, const LearnerRecord& learner) const;
  /// True while an exchange of this member's heavy copy is incomplete. The light copy may have to wait for its room.
  bool is_giver(NodeId node) const { return std::ranges::count(exchanges_, node, &Exchange::giver) != 0; }
  /// True if the partition has a holder too many, and the reports that decide which one goes are incomplete.
  bool awaits_sizes(PartitionId p) const { return awaits_sizes_.contains(p); }

 private:
  bool update_ideal(const ClusterMap& map, const MoveInputs& inputs);
  bool lacks_room(const Exchange& exchange, const ClusterMap& map) const;
  void carry_over_exchanges(const ClusterMap& map, const std::vector<ZonedMember>& members,
                            std::vector<PartitionHolders>& now);
  void drop_fullest_holders(const ClusterMap& map, const MemberTracker& tracker,
                            const std::vector<ZonedMember>& members, std::vector<PartitionHolders>& now);
  void note_failures(const ClusterMap& map);
  void fit(const ClusterMap& map, const MoveInputs& inputs);
  CopyPlacement placement_of(PartitionId p, const ClusterMap& map, const MoveInputs& inputs,
                             const RoomSurvey& survey) const;
  PartitionHolders with_sound_primary(PartitionHolders holders, const PartitionRecord& record) const;
  void set_target(PartitionId p, PartitionHolders holders, const PartitionRecord& record);
  bool track_changes(const ClusterMap& map);
  bool leads_to_target(PartitionId p, const PartitionRecord& record) const;
  bool is_settled(PartitionId p, const PartitionRecord& record) const;

  bool balances_bytes_;
  ClusterMap planned_from_;                ///< the map for which the plan was made
  SharedList<PartitionRecord> last_seen_;  ///< the partitions at the last `update`
  std::set<PartitionId> unsettled_;
  DisksFirst disks_first_;
  std::vector<ZonedMember> members_;
  std::vector<NodeId> silent_;
  std::vector<NodeId> slow_;                          ///< the members that should be the primary of no partition
  std::vector<std::vector<PartitionId>> old_copies_;  ///< for each member: the partitions that it has an old copy of
  std::set<NodeId> outliers_;
  std::vector<PartitionHolders> target_;
  std::map<PartitionId, PartitionHolders> ideal_;  ///< only where it differs from `target_`
  std::map<PartitionId, std::uint64_t> without_room_;
  std::map<NodeId, Warning> too_small_;
  std::set<PartitionId> hit_by_failure_;  ///< these lack a copy that no leave has taken
  std::vector<Exchange> exchanges_;       ///< the incomplete ones
  std::map<PartitionId, LearnerRecord> cancelled_;
  std::set<PartitionId> awaits_sizes_;
  Instant next_fit_{Duration::min()};
};

}  // namespace dht::cluster
