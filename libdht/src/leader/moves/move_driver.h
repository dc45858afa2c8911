// MoveDriver: moves partitions to the nodes that should hold them by the plan (target_layout.h). Its decisions depend
// on the map and on the reports of the members. The driver's own state only saves work. move_scheduling.cc begins
// the moves, and move_driver.cc finishes them.
//
// If node B should hold partition p and has no copy, B becomes a learner first:
//   begin     B becomes a learner of p                                        (map)
//   level     B has every change, and each write waits for B                  (report for this epoch and this `since`)
//   promote   B becomes a backup; backups that are not planned are removed    (map)
// With one copy of each entry there are no backups, so the learner becomes the primary directly.
//
// A primary A hands over to a node B that has every change:
//   order     the leader orders A to hand over                                (LeaderActions::orders)
//   stopped   A has completed its writes and never serves this epoch again    (report)
//   finish    B becomes the primary in the next epoch; A may become a backup  (map)
//
// - The driver first makes the copies that the minimum needs, for which it awaits no absent member. Then it makes other
//   missing copies, and then gives every member its planned share.
// - Each map change costs every node some work. So the driver collects promotions for a short time. It puts them into
//   one change with the moves that can begin then. It does not delay a change for which a node waits.
// - Small partitions cost less to copy than their maps do. So a cluster with few requests rebalances them in larger
//   batches, and waits for a batch as long as its copies advance.
// - If the link from a primary to a planned node is broken, a missing copy goes to another node, against the plan.
// - A learner that fails is removed. If A may have been ordered to hand over, A stays the primary, but in a new epoch.
// - A member that will soon stop and return hands over to a backup immediately, even if the plan differs. The member
//   becomes a backup.
// - So does an outlier (`MemberTracker::outliers`), and it has no learners until then.
// - If a write waits for a durable backup that is down, the primary asks the leader to remove this backup. For a while
//   the copies of the backup are not replaced. When the node returns, it becomes a learner with an old copy, and gets
//   only the changes that it lacks.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "leader/leader_actions.h"
#include "leader/moves/absence.h"
#include "leader/moves/byte_balancer.h"
#include "leader/moves/move_inputs.h"
#include "leader/moves/target_layout.h"
#include "leader/room/room_outlook.h"
#include "map/map_change.h"

namespace dht::cluster {

/// How many partitions may move to one node, or away from one node, at the same time.
struct MoveLimits {
  std::uint32_t usual = 0;
  std::uint32_t small = 0;  ///< for a rebalancing of small partitions
};

class MoveDriver {
 public:
  MoveDriver(MoveLimits limits, Duration return_patience, Duration lease, bool balances_bytes)
      : limits_(limits), lease_(lease), absence_limits_{return_patience, lease}, plan_(balances_bytes) {}

  /// Finishes the moves that are ready, and cancels the moves that cannot go on. Removes the backups that their
  /// primaries report as lost. `change` must be based on `chosen`.
  void finish(const ClusterMap& chosen, const MoveInputs& inputs, MapChange& change);
  /// Updates the plan to the map in `change`. Begins as many moves as the limits allow.
  void begin(const ClusterMap& chosen, const MoveInputs& inputs, MapChange& change);
  /// Adds exchanges of copies to the plan, and returns true, if the members are uneven by bytes. Call this at each
  /// tick, if the last `finish` and `begin` have left `chosen` as it is.
  bool even_out(const ClusterMap& chosen, const MoveInputs& inputs);
  ExchangeState exchange_state() const noexcept;

  /// Orders primaries to hand over. Repeats an order that has had no result for a while. `proposal` is the proposed
  /// map, or null. A partition that `proposal` changes gets no order.
  void order(const ClusterMap& chosen, const ClusterMap* proposal, const MoveInputs& inputs, LeaderActions& effects);

  /// For each receiving node: the number of moves that are running or planned, as counted by the last `begin`.
  const std::map<NodeId, std::uint64_t>& moves_left() const noexcept { return moves_left_; }
  /// The copies that had not begun before the last `begin`, each with its receiver.
  const std::vector<std::pair<PartitionId, NodeId>>& planned_copies() const noexcept { return planned_copies_; }
  /// Says which copies wait for room, as found by the last `begin`.
  const std::vector<Warning>& warnings() const noexcept { return warnings_; }
  void note_room_news() noexcept { plan_.note_room_news(); }
  /// The number of partitions that are not as planned. The driver's work grows with this number.
  std::size_t unsettled() const noexcept { return plan_.unsettled().size(); }
  /// True if the last `finish` and `begin` made only urgent changes. Other changes may wait for the next batch.
  bool holds_back() const noexcept { return !is_batch_; }
  /// The time at which `finish` and `begin` may have work again, even without a new event.
  std::optional<Instant> retry_at() const noexcept { return is_batch_ ? retry_at_ : next_batch_; }

 private:
  struct LastOrder {
    Epoch epoch = 0;
    Instant at{};
  };
  struct BackOff {
    Duration delay{};
    Instant until{};
  };
  /// What the driver knows about one partition: its record, its planned nodes and its primary's report.
  struct PartitionStatus;

  PartitionStatus look_at(PartitionId partition, const PartitionReport* report, const MoveInputs& inputs,
                          const ClusterMap& map) const;
  /// `copying` is the number of partitions for whose copies the next batch waits.
  void schedule_batch(std::size_t copying, const ClusterMap& map, const MoveInputs& inputs);
  void finish_partition(const PartitionStatus& at, const MoveInputs& inputs, MapChange& change);
  void finish_stopped(const PartitionStatus& at, const MoveInputs& inputs, MapChange& change);
  void take_out_lost(const PartitionStatus& at, const MoveInputs& inputs, MapChange& change);
  void promote(const PartitionStatus& at, const MoveInputs& inputs, MapChange& change);
  void trim(const PartitionStatus& at, const MoveInputs& inputs, MapChange& change);
  void begin_partition(PartitionId partition, const PartitionReport* report, const MoveInputs& inputs,
                       MapChange& change, std::map<NodeId, std::uint32_t>& under_way);
  void begin_beside_hole(PartitionId partition, const MoveInputs& inputs, MapChange& change);
  bool have_answered(PartitionId partition, const MoveInputs& inputs) const;
  void warn_of_room(const ClusterMap& map, const AwaitedMembers& awaited);
  void retry_by(Instant time);
  bool is_held_off(NodeId target, Instant now);
  bool was_ordered(PartitionId partition, Epoch epoch) const;
  static NodeId successor_of(const PartitionStatus& at, const MoveInputs& inputs, const ClusterMap& map);
  void back_off(NodeId target, Instant now);

  MoveLimits limits_;
  Duration lease_;
  std::uint32_t max_moves_per_node_ = 0;  ///< in the present batch
  AbsenceLimits absence_limits_;
  std::map<PartitionId, LastOrder> last_orders_;  ///< by partition: the last order to hand over
  std::map<NodeId, BackOff> back_offs_;           ///< by node: when it may get a copy again after a failure
  std::map<std::pair<PartitionId, NodeId>, Instant> catch_ups_due_;  ///< see `begin_beside_hole`
  TargetLayout plan_;
  ByteBalancer balancer_;
  std::map<NodeId, std::uint64_t> moves_left_;
  std::vector<std::pair<PartitionId, NodeId>> planned_copies_;
  std::optional<Instant> retry_at_;
  std::vector<Warning> warnings_;
  Revision lowered_at_ = 0;      ///< the map in which this leader has lowered the number of copies
  Revision leave_begun_at_ = 0;  ///< the map in which this leader has last begun a leave
  bool awaits_answers_ = false;  ///< surplus copies stay until their partitions' other holders have these maps
  bool awaits_weights_ = false;  ///< a living member has not reported yet, so the planned shares may be wrong
  bool has_begun_ = false;
  bool awaits_reports_ = false;       ///< a living member may have old copies that the plan does not know
  bool is_only_rebalancing_ = false;  ///< true if `replicas` > 1, and no partition that can move now lacks a backup
  Instant last_batch_{Duration::min()};
  std::size_t copying_ = 0;
  Instant last_progress_{Duration::min()};  ///< when `copying_` has last changed
  Instant next_batch_{Duration::min()};
  bool is_batch_ = true;  ///< true: the present map change may also promote learners and begin moves
};

}  // namespace dht::cluster
