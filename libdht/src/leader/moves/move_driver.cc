#include "leader/moves/move_driver.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "map/copy_rules.h"

namespace dht::cluster {

namespace {

using std::chrono::milliseconds;

constexpr Duration kOrderAgain = milliseconds(250);

bool is_complete(const PartitionRecord& record, const PartitionHolders& target) {
  const auto holds = [&](NodeId node) { return record.is_held_by(node); };
  return holds(target.primary) && std::ranges::all_of(target.backups, holds);
}

/// The other holders may have damage that no read has met yet, and a removed copy misses all later writes.
bool awaits_verification(NodeId holder, const PartitionHolders& target, const MoveInputs& inputs) {
  const TrackedMember& member = inputs.members.of(holder);
  return member.is_damaged() && !std::ranges::all_of(everybody(target), [&](NodeId other) {
           return inputs.members.of(other).is_verified_for(member);
         });
}

/// How many other living holders a partition needs before `holder` may go. A damaged member makes no compactions, so
/// once it is full it would refuse puts for ever.
std::size_t holders_to_replace(NodeId holder, const ClusterMap& map, const MoveInputs& inputs) {
  const TrackedMember& member = inputs.members.of(holder);
  const bool keeps_copy =
      member.sheds_copies() && is_active(map, holder) && !(member.is_damaged() && member.report.is_full);
  return keeps_copy ? map.replicas() : map.copies.wanted_minimum;
}

/// If all members are damaged, the plan moves nothing. A primary with a hole must still hand over.
std::vector<PartitionId> with_holes(const std::set<PartitionId>& unsettled, const ClusterMap& map,
                                    const MoveInputs& inputs) {
  std::vector<PartitionId> partitions(unsettled.begin(), unsettled.end());
  for (const auto& [node, member] : inputs.members.all()) {
    for (const PartitionReport& report : member.report.partitions) {
      if (report.has_hole && report.partition < map.partitions.size() && !unsettled.contains(report.partition))
        partitions.push_back(report.partition);
    }
  }
  return partitions;
}

}  // namespace

struct MoveDriver::PartitionStatus {
  PartitionId partition = 0;
  PartitionRecord record{};
  const PartitionHolders* target = nullptr;
  const PartitionReport* report = nullptr;  ///< the primary's report, or null
  bool has_stopped = false;
  bool is_served = false;                ///< the primary is alive
  std::vector<LearnerRecord> staying{};  ///< learners that need not be removed
  std::vector<LearnerRecord> level{};    ///< the learners in `staying` that have every change

  /// True if the partition has no backup and needs none. A learner then becomes the primary directly.
  bool is_direct() const { return target->backups.empty() && record.backups.empty(); }
  /// True if the node has every acknowledged change.
  bool is_level(NodeId node) const {
    return record.has_backup(node) || std::any_of(level.begin(), level.end(), [node](const LearnerRecord& learner) {
             return learner.node == node;
           });
  }
};

MoveDriver::PartitionStatus MoveDriver::look_at(PartitionId p, const PartitionReport* report, const MoveInputs& inputs,
                                                const ClusterMap& map) const {
  PartitionStatus at{.partition = p, .record = map.partitions[p], .target = &plan_.target()[p], .report = report};
  at.has_stopped = report != nullptr && report->stopped;
  at.is_served = is_alive(map, at.record.primary, inputs);
  if (has_replaceable_outlier(p, map, inputs)) return at;  // no learner stays, because it copies wrong entries
  for (const LearnerRecord& learner : at.record.learners) {
    const bool is_lost = report != nullptr && contains(report->lost, learner);
    const bool is_level = report != nullptr && contains(report->level, learner);
    // If the primary has stopped, keep only learners that have every change: they can take over even if the primary
    // dies. Otherwise keep learners as long as the primary is alive, because it sends them the copy.
    const bool can_go_on = at.has_stopped ? is_level : at.is_served;
    // A stalled copy would keep an excluded primary in service until the learner's long timeout.
    const bool is_cut_off = !is_level && inputs.exclusions.is_drained(at.record.primary) &&
                            inputs.exclusions.links().is_broken(at.record.primary, learner.node);
    if (is_lost || is_cut_off || !can_go_on || !is_target(map, learner.node, inputs)) continue;
    if (!is_level && plan_.is_cancelled(p, learner)) continue;
    at.staying.push_back(learner);
    if (is_level) at.level.push_back(learner);
  }
  return at;
}

void MoveDriver::finish(const ClusterMap& chosen, const MoveInputs& inputs, MapChange& change) {
  std::erase_if(last_orders_,
                [&](const auto& entry) { return chosen.partitions[entry.first].epoch != entry.second.epoch; });
  std::erase_if(back_offs_, [&](const auto& entry) { return chosen.find(entry.first) == nullptr; });
  if (change.map().replicas() < chosen.replicas()) lowered_at_ = chosen.revision + 1;
  for (const NodeRecord& node : change.map().nodes) {
    if (node.state == NodeState::leaving && chosen.find(node.id)->state != node.state)
      leave_begun_at_ = chosen.revision + 1;
  }
  awaits_answers_ = false;
  awaits_weights_ = std::ranges::any_of(inputs.members.all(), [&](const auto& item) {
    return !item.second.reported_at && is_target(change.map(), item.first, inputs);
  });
  if (plan_.update(change.map(), inputs)) is_only_rebalancing_ = false;
  const auto reports = inputs.members.reports_of_primaries(chosen);
  const auto is_being_copied = [&](PartitionId p) {
    const PartitionReport* report = report_on(p, reports);
    const auto is_reported = [&](const LearnerRecord& learner) {
      return report != nullptr && (contains(report->level, learner) || contains(report->lost, learner));
    };
    return !std::ranges::all_of(chosen.partitions[p].learners, is_reported);
  };
  const auto copying = is_only_rebalancing_ ? std::ranges::count_if(plan_.unsettled(), is_being_copied) : 0;
  schedule_batch(static_cast<std::size_t>(copying), chosen, inputs);
  std::set<PartitionId> concerned;
  for (const PartitionId p : plan_.unsettled()) {
    // A partition whose copy has not begun has nothing to finish.
    const PartitionRecord& record = chosen.partitions[p];
    if (!record.learners.empty() || is_complete(record, plan_.target()[p])) concerned.insert(concerned.end(), p);
  }
  for (const auto& [p, report] : reports)
    concerned.insert(p);
  for (const auto& [p, order] : last_orders_)
    concerned.insert(p);
  for (const PartitionId p : concerned) {
    // Skip a partition that `change` already changes. It is handled again when the changed map is chosen.
    if (change.map().partitions[p] != chosen.partitions[p] || inputs.suspect.contains(p)) continue;
    finish_partition(look_at(p, report_on(p, reports), inputs, change.map()), inputs, change);
  }
}

void MoveDriver::finish_partition(const PartitionStatus& at, const MoveInputs& inputs, MapChange& change) {
  for (const LearnerRecord& learner : at.record.learners) {
    const bool is_lost = at.report != nullptr && contains(at.report->lost, learner);
    if (contains(at.staying, learner)) continue;
    plan_.note_room_news();  // the target counts on this learner's room
    if (is_lost || !inputs.grants.is_alive(learner.node, inputs.now)) back_off(learner.node, inputs.now);
  }
  const bool is_wanted =
      at.is_direct() ? !at.staying.empty()
                     : successor_of(at, inputs, change.map()) ||
                           (at.target->primary != at.record.primary && at.record.is_held_by(at.target->primary));
  if (at.has_stopped) return finish_stopped(at, inputs, change);
  if (was_ordered(at.partition, at.record.epoch) && !is_wanted && (at.is_served || at.record.backups.empty()))
    return change.reopen_primary(at.partition);
  for (const LearnerRecord& learner : at.record.learners) {
    if (!contains(at.staying, learner)) change.remove_learner(at.partition, learner.node);
  }
  if (!at.is_served) return;
  take_out_lost(at, inputs, change);
  if (!is_batch_) return;
  promote(at, inputs, change);
  trim(at, inputs, change);
}

/// Handles a partition whose primary has stopped. The planned primary, or another node that has every change, becomes
/// the new primary. If there is no such node, the old primary goes on in a new epoch. But if the old primary is not
/// alive and there are backups, failover chooses the new primary (failover.h).
void MoveDriver::finish_stopped(const PartitionStatus& at, const MoveInputs& inputs, MapChange& change) {
  NodeId to = at.target->primary;
  const NodeId successor = successor_of(at, inputs, change.map());
  const auto can_take = [&](NodeId node) {
    return node != at.record.primary && at.is_level(node) && !inputs.keeps_from(at.record.primary, node) &&
           (node == successor || is_target(change.map(), node, inputs));
  };
  if (!can_take(to) && successor) to = successor;
  if (!can_take(to) && !at.level.empty()) to = at.level.front().node;
  if (!can_take(to)) {
    if (at.is_served || at.record.backups.empty()) change.reopen_primary(at.partition);
    return;
  }
  std::vector<NodeId> staying;
  const std::size_t wanted = std::max<std::size_t>(change.map().replicas() - 1,
                                                   have_answered(at.partition, inputs) ? 0 : at.record.backups.size());
  // A member that steps aside can stay a backup. It is removed only when a write has to wait for it.
  const auto can_stay = [&](NodeId node) {
    return is_target(change.map(), node, inputs) ||
           (inputs.is_stepping_aside(node) && is_alive(change.map(), node, inputs));
  };
  const auto keep = [&](NodeId node, bool is_planned) {
    if (node == to || contains(staying, node) || contains(at.target->backups, node) != is_planned) return;
    if (staying.size() < wanted && can_stay(node)) staying.push_back(node);
  };
  for (const bool is_planned : {true, false}) {
    for (const NodeId backup : at.record.backups)
      keep(backup, is_planned);
    keep(at.record.primary, is_planned);
  }
  // A hand-over must not leave the partition short, so holders that should go stay for now. Only `trim` removes
  // a damaged or slow holder. Living holders come first, because the next write removes a holder that is down.
  std::vector<NodeId> holders = everybody({at.record.primary, at.record.backups});
  std::stable_partition(holders.begin(), holders.end(),
                        [&](NodeId node) { return is_alive(change.map(), node, inputs); });
  for (const NodeId holder : holders) {
    const bool is_needed = staying.size() + 1 < change.map().copies.wanted_minimum ||
                           (inputs.members.of(holder).sheds_copies() && is_alive(change.map(), holder, inputs));
    if (is_needed && holder != to && !contains(staying, holder)) staying.push_back(holder);
  }
  change.hand_over(at.partition, to, std::move(staying));
  back_offs_.erase(to);
}

/// Returns the backup that replaces a primary that steps aside, sheds its copies or is an outlier. Returns an empty
/// id for any other primary, or if no backup can take over.
NodeId MoveDriver::successor_of(const PartitionStatus& at, const MoveInputs& inputs, const ClusterMap& map) {
  if (!inputs.must_hand_over(at.record.primary) && !has_replaceable_outlier(at.partition, map, inputs)) return {};
  // A new leader may not know yet which of the backups is an outlier.
  const auto is_unknown = [&](NodeId node) {
    return !inputs.members.of(node).reported_at && is_target(map, node, inputs);
  };
  if (at.record.backups.size() > 1 && std::ranges::any_of(at.record.backups, is_unknown)) return {};
  const NodeId planned = at.target->primary;
  if (at.record.has_backup(planned) && is_target(map, planned, inputs) && !inputs.is_outlier(planned)) return planned;
  if (const NodeId backup = sound_backup(at.partition, map, inputs)) return backup;
  for (const NodeId backup : at.record.backups) {
    if (is_target(map, backup, inputs) && !inputs.keeps_from(at.record.primary, backup)) return backup;
  }
  // A member that is damaged elsewhere, is slow, or is leaving, is the last choice.
  const bool has_hole = inputs.members.of(at.record.primary).has_hole(at.partition);
  for (const NodeId backup : at.record.backups) {
    const TrackedMember& member = inputs.members.of(backup);
    if (inputs.keeps_from(at.record.primary, backup)) continue;
    const bool is_better = (member.sheds_copies() && inputs.is_stepping_aside(at.record.primary)) ||
                           (has_hole && !member.has_hole(at.partition) && !member.returned_at);
    if (is_better && is_alive(map, backup, inputs) && !inputs.is_stepping_aside(backup)) return backup;
  }
  return {};
}

void MoveDriver::take_out_lost(const PartitionStatus& at, const MoveInputs& inputs, MapChange& change) {
  if (at.report == nullptr) return;
  // A primary that does not hear the leader is alive only until its lease ends, and then its backups must take over.
  const bool is_primary_deaf = !inputs.grants.is_heard(at.record.primary, inputs.now);
  for (const NodeId backup : at.report->lost_backups) {
    if (!at.record.has_backup(backup)) continue;
    const bool lives = is_alive(change.map(), backup, inputs);
    if (lives && (is_primary_deaf || inputs.exclusions.protects(backup, at.record.primary, inputs.now))) continue;
    change.remove_backup(at.partition, backup);
    is_only_rebalancing_ = false;
  }
}

/// Makes each learner that has every change a backup. Does nothing if the learner becomes the primary directly.
void MoveDriver::promote(const PartitionStatus& at, const MoveInputs& inputs, MapChange& change) {
  if (at.is_direct()) return;
  for (const LearnerRecord& learner : at.level) {
    change.promote(at.partition, learner.node);
    last_batch_ = inputs.now;
  }
}

/// If all planned nodes hold the partition, removes the backups that are not planned.
///
/// A backup that is down or steps aside will return with its copy. It is removed only if there are enough living
/// copies.
void MoveDriver::trim(const PartitionStatus& at, const MoveInputs& inputs, MapChange& change) {
  const PartitionRecord record = change.map().partitions[at.partition];
  if (!is_complete(record, *at.target) || inputs.members.of(record.primary).has_hole(at.partition)) return;
  if (!have_answered(at.partition, inputs)) {
    awaits_answers_ = true;
    return;
  }
  const auto is_there = [&](NodeId node) {
    return is_alive(change.map(), node, inputs) && !inputs.is_stepping_aside(node);
  };
  const auto living = std::count_if(record.backups.begin(), record.backups.end(), is_there);
  const bool is_enough = static_cast<std::size_t>(living) + 1 >= change.map().replicas();
  for (const NodeId backup : record.backups) {
    const bool is_wanted = backup == at.target->primary || contains(at.target->backups, backup);
    const auto remains = [&](NodeId node) { return node != backup && is_alive(change.map(), node, inputs); };
    if (is_wanted || count_holders(change.map().partitions[at.partition], remains) <
                         holders_to_replace(backup, change.map(), inputs))
      continue;
    if (is_alive(change.map(), backup, inputs) && awaits_verification(backup, *at.target, inputs)) continue;
    // With fewer members than copies there are never enough, but a successor of the same name takes the place.
    const NodeId namesake = change.map().find_name(change.map().find(backup)->name)->id;
    const bool is_replaced = is_down(change.map(), backup) && is_there(namesake) && record.is_held_by(namesake);
    if (is_enough || is_there(backup) || is_replaced) change.remove_backup(at.partition, backup);
  }
}

/// A member that has just crashed still counts as alive, and the plan may keep only its copy.
bool MoveDriver::have_answered(PartitionId p, const MoveInputs& inputs) const {
  const PartitionHolders& holders = plan_.target()[p];
  // A leave lowers the number of copies, too, if no member has room for a replacement.
  const Revision since = plan_.without_room().contains(p) ? std::max(lowered_at_, leave_begun_at_) : lowered_at_;
  const auto has_answered = [&](NodeId node) {
    const TrackedMember& member = inputs.members.of(node);
    return member.reported_at && member.acknowledged >= since;
  };
  return !plan_.awaits_sizes(p) && has_answered(holders.primary) && std::ranges::all_of(holders.backups, has_answered);
}

void MoveDriver::order(const ClusterMap& chosen, const ClusterMap* proposal, const MoveInputs& inputs,
                       LeaderActions& effects) {
  const std::vector<PartitionId> concerned = with_holes(plan_.unsettled(), chosen, inputs);
  if (concerned.empty() || plan_.target().empty()) return;
  std::map<NodeId, std::vector<wire::HandOverOrder>> due;
  const auto reports = inputs.members.reports_of_primaries(chosen);
  const bool must_anybody_hand_over =
      std::ranges::any_of(inputs.members.all(), [&](const auto& item) { return inputs.must_hand_over(item.first); });
  for (const PartitionId p : concerned) {
    const PartitionRecord& record = chosen.partitions[p];
    const PartitionHolders& target = plan_.target()[p];
    // This runs with each tick, and most partitions of a rebalancing still wait for their copy.
    const bool is_outlier = inputs.is_outlier(record.primary);
    if (!must_anybody_hand_over && !is_outlier && !target.backups.empty() && !record.has_backup(target.primary))
      continue;
    if (was_ordered(p, record.epoch) && inputs.now - last_orders_[p].at < kOrderAgain) continue;
    if ((proposal != nullptr && proposal->partitions[p] != record) || inputs.suspect.contains(p)) continue;
    const bool must_hand_over = is_outlier || inputs.must_hand_over(record.primary);
    const bool has_successor = target.primary != record.primary || must_hand_over;
    if (record.learners.empty() && (!has_successor || record.backups.empty())) continue;
    if (record.learners.empty() && !is_complete(record, target) && !must_hand_over) continue;
    const PartitionStatus at = look_at(p, report_on(p, reports), inputs, chosen);
    if (at.has_stopped || !at.is_served) continue;
    // A member that has drained under the former leader asks for no lease any more. As a primary it would cause a
    // failover, which removes it from the holders.
    const bool can_take_over = is_target(chosen, target.primary, inputs) && inputs.grants.has_asked(target.primary);
    const bool is_ready = at.is_direct()
                              ? !at.level.empty()
                              : successor_of(at, inputs, chosen) ||
                                    (target.primary != record.primary && record.learners.empty() && can_take_over &&
                                     is_complete(record, target) && have_answered(p, inputs) &&
                                     !(awaits_weights_ && is_target(chosen, record.primary, inputs)));
    if (!is_ready || (inputs.keeps_from(record.primary, target.primary) && !successor_of(at, inputs, chosen))) continue;
    last_orders_[p] = {record.epoch, inputs.now};
    due[record.primary].push_back({p, record.epoch});
  }
  for (auto& [primary, hand_overs] : due)
    effects.orders.push_back({primary, std::move(hand_overs)});
}

bool MoveDriver::was_ordered(PartitionId p, Epoch epoch) const {
  const auto found = last_orders_.find(p);
  return found != last_orders_.end() && found->second.epoch == epoch;
}

}  // namespace dht::cluster
