#include "leader/move_driver.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "map/copy_rules.h"

namespace dht::cluster {

namespace {

using std::chrono::milliseconds;

constexpr Duration kOrderAgain = milliseconds(250);
constexpr Duration kBetweenBatches = milliseconds(20);
/// The longest time for which promotions wait until all learners are level. Used only if no backup is missing.
constexpr Duration kLongestBatch = milliseconds(500);
constexpr Duration kFirstBackOff = milliseconds(200);
constexpr Duration kLongestBackOff = milliseconds(2000);
/// The longest time for which a batch of small partitions waits without progress.
constexpr Duration kLongestStall = milliseconds(2000);
constexpr std::uint64_t kSmallBatchBytes = std::uint64_t{16} << 20U;
/// Above this load a member throttles its copies, and many requests would wait for a large batch of hand-overs.
constexpr std::uint64_t kFewOperationsPerS = 250;

/// How many average partitions fit into kSmallBatchBytes. Zero if any member is busy with requests.
std::uint64_t small_batch_size(const ClusterMap& map, const MoveInputs& inputs) {
  std::uint64_t bytes = 0;
  for (const auto& [node, member] : inputs.members.all()) {
    if (member.report.usage.operations_per_s > kFewOperationsPerS && is_alive(map, node, inputs)) return 0;
    bytes += footprint_bytes(member.report.statistics);
  }
  return kSmallBatchBytes / std::max<std::uint64_t>(bytes / map.partitions.size(), 1);
}

bool is_complete(const PartitionRecord& record, const PartitionHolders& target) {
  const auto holds = [&](NodeId node) { return record.is_held_by(node); };
  return holds(target.primary) && std::ranges::all_of(target.backups, holds);
}

const PartitionReport* report_on(PartitionId p, const std::map<PartitionId, const PartitionReport*>& reports) {
  const auto found = reports.find(p);
  return found != reports.end() ? found->second : nullptr;
}

/// Removes the nodes that the primary cannot reach from `wanted`. If none is left, and the partition lacks a copy, adds
/// a node that the primary can reach.
void avoid_broken_links(PartitionId p, const ClusterMap& map, const MoveInputs& inputs, std::vector<NodeId>& wanted) {
  const PartitionRecord& record = map.partitions[p];
  const auto is_cut_off = [&](NodeId node) { return inputs.exclusions.links().is_broken(record.primary, node); };
  if (std::erase_if(wanted, is_cut_off) == 0 || !wanted.empty()) return;
  std::size_t copies = 0;
  std::vector<NodeId> others;
  for (const NodeRecord& node : map.nodes) {
    if (!is_target(map, node.id, inputs)) continue;
    if (record.is_held_by(node.id)) {
      ++copies;
    } else if (!is_cut_off(node.id) && !inputs.members.of(node.id).room_doubt.exists()) {
      others.push_back(node.id);
    }
  }
  if (copies < map.replicas() && !others.empty()) wanted.push_back(others[p % others.size()]);
}

/// True if the partition has fewer holders than the minimum, or will have when the absent ones are removed.
bool falls_short(const PartitionRecord& record, const ClusterMap& map, const MoveInputs& inputs) {
  const auto stays = [&](NodeId node) { return is_alive(map, node, inputs) && !inputs.is_stepping_aside(node); };
  return map.copies.minimum > 1 && count_holders(record, stays) < map.copies.minimum;
}

/// True if a short wait may save a full copy. The node may be about to report an old copy. Or it has one, and the
/// report that the primary cannot reach it may date from its absence.
bool awaits_old_copy(PartitionId p, NodeId primary, NodeId node, const MoveInputs& inputs) {
  const TrackedMember& member = inputs.members.of(node);
  if (member.released_at.contains(p)) return true;
  return member.old_copy(p) && inputs.exclusions.links().is_undecided(primary, node, inputs.now);
}

/// The other holders may have damage that no read has met yet, and a removed copy misses all later writes.
bool awaits_verification(NodeId holder, const PartitionHolders& target, const MoveInputs& inputs) {
  const TrackedMember& member = inputs.members.of(holder);
  return member.is_damaged() && !std::ranges::all_of(everybody(target), [&](NodeId other) {
           return inputs.members.of(other).is_verified_for(member);
         });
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

void MoveDriver::schedule_batch(std::size_t copying, const ClusterMap& map, const MoveInputs& inputs) {
  // Within a batch only a new low counts, so that a flapping link cannot hold the batch for ever.
  if (copying < copying_ || last_progress_ <= last_batch_) {
    copying_ = copying;
    last_progress_ = inputs.now;
  }
  if (copying == 0) {
    next_batch_ = last_batch_ + kBetweenBatches;
  } else if (small_batch_size(map, inputs) < limits_.usual) {
    next_batch_ = last_batch_ + kLongestBatch;
  } else {
    // Half a lease has two heartbeats, which report the progress.
    next_batch_ = std::max(last_batch_, last_progress_) + std::clamp(lease_ / 2, kLongestBatch, kLongestStall);
  }
  is_batch_ = inputs.now >= next_batch_;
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
    return node != at.record.primary && at.is_level(node) &&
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
                                                   have_answered(*at.target, inputs) ? 0 : at.record.backups.size());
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
  // a damaged holder.
  for (const NodeId holder : everybody({at.record.primary, at.record.backups})) {
    const bool is_needed = staying.size() + 1 < change.map().copies.wanted_minimum ||
                           (inputs.members.of(holder).is_damaged() && is_alive(change.map(), holder, inputs));
    if (is_needed && holder != to && !contains(staying, holder)) staying.push_back(holder);
  }
  change.hand_over(at.partition, to, std::move(staying));
  back_offs_.erase(to);
}

/// Returns the backup that replaces a primary that steps aside or is damaged. Returns an empty id for any other
/// primary, or if no backup can take over.
NodeId MoveDriver::successor_of(const PartitionStatus& at, const MoveInputs& inputs, const ClusterMap& map) {
  if (!inputs.must_hand_over(at.record.primary)) return {};
  if (at.record.has_backup(at.target->primary) && is_target(map, at.target->primary, inputs)) {
    return at.target->primary;
  }
  for (const NodeId backup : at.record.backups) {
    if (is_target(map, backup, inputs)) return backup;
  }
  // A member that is damaged elsewhere, or is leaving, is the last choice.
  const bool has_hole = inputs.members.of(at.record.primary).has_hole(at.partition);
  for (const NodeId backup : at.record.backups) {
    const TrackedMember& member = inputs.members.of(backup);
    const bool is_better = (member.is_damaged() && inputs.is_stepping_aside(at.record.primary)) ||
                           (has_hole && !member.has_hole(at.partition) && !member.returned_at);
    if (is_better && is_alive(map, backup, inputs) && !inputs.is_stepping_aside(backup)) return backup;
  }
  return {};
}

void MoveDriver::take_out_lost(const PartitionStatus& at, const MoveInputs& inputs, MapChange& change) {
  if (at.report == nullptr) return;
  for (const NodeId backup : at.report->lost_backups) {
    if (!at.record.has_backup(backup)) continue;
    const bool lives = is_alive(change.map(), backup, inputs);
    if (lives && inputs.exclusions.protects(backup, at.record.primary, inputs.now)) continue;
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
  if (!have_answered(*at.target, inputs)) {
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
    if (is_wanted || count_holders(change.map().partitions[at.partition], remains) < change.map().copies.wanted_minimum)
      continue;
    if (awaits_verification(backup, *at.target, inputs)) continue;
    if (is_enough || is_there(backup)) change.remove_backup(at.partition, backup);
  }
}

/// A member that has just crashed still counts as alive, and the plan may keep only its copy.
bool MoveDriver::have_answered(const PartitionHolders& holders, const MoveInputs& inputs) const {
  const auto has_answered = [&](NodeId node) {
    const TrackedMember& member = inputs.members.of(node);
    return member.reported_at && member.acknowledged >= lowered_at_;
  };
  return has_answered(holders.primary) && std::ranges::all_of(holders.backups, has_answered);
}

void MoveDriver::warn_of_room(const ClusterMap& map, const AwaitedMembers& awaited) {
  constexpr std::size_t kMostWarnings = 8;
  warnings_.clear();
  Warning missing{Warning::Kind::no_room_for_copies};
  for (const auto& [p, bytes] : plan_.without_room()) {
    if (awaited.until(p, map.partitions[p])) continue;
    ++missing.count;
    missing.missing_bytes += bytes;
  }
  if (missing.count != 0) {
    warnings_.push_back(missing);
    plan_.note_shortage();
  }
  // While copies are missing, no other share would help.
  for (const auto& [node, warning] : plan_.too_small()) {
    if (plan_.without_room().empty() && warnings_.size() < kMostWarnings) warnings_.push_back(warning);
  }
}

void MoveDriver::begin(const ClusterMap& chosen, const MoveInputs& inputs, MapChange& change) {
  if (!std::exchange(has_begun_, true)) inherit_absences(chosen, inputs, absence_limits_);
  note_absences(chosen, change.map(), inputs, absence_limits_);
  note_released_copies(chosen, change.map(), inputs.members);
  if (!is_batch_) return;
  const auto reports = inputs.members.reports_of_primaries(chosen);
  moves_left_.clear();
  is_only_rebalancing_ = change.map().replicas() > 1;
  retry_at_.reset();
  plan_.update(change.map(), inputs);
  std::map<NodeId, std::uint32_t> under_way;
  for (const PartitionId p : plan_.unsettled()) {
    const PartitionRecord& record = change.map().partitions[p];
    for (const LearnerRecord& learner : record.learners) {
      ++under_way[record.primary];
      ++under_way[learner.node];
      ++moves_left_[learner.node];
    }
  }
  const AwaitedMembers awaited(change.map(), inputs, absence_limits_);
  warn_of_room(change.map(), awaited);
  if (const auto time = plan_.retry_at()) retry_by(*time);
  if (awaits_answers_) retry_by(inputs.now + kFirstBackOff);
  awaits_reports_ = std::ranges::any_of(inputs.members.all(), [&](const auto& item) {
    return item.second.awaited_report && is_alive(change.map(), item.first, inputs);
  });
  max_moves_per_node_ = limits_.usual;
  std::vector<PartitionId> lacking;
  std::vector<PartitionId> others;
  for (const PartitionId p : plan_.unsettled()) {
    const PartitionRecord& record = change.map().partitions[p];
    if (!is_alive(change.map(), record.primary, inputs) || inputs.suspect.contains(p)) continue;
    if (inputs.members.of(record.primary).has_hole(p)) {
      begin_beside_hole(p, inputs, change);
      continue;
    }
    if (falls_short(record, change.map(), inputs)) {
      is_only_rebalancing_ = false;
      begin_partition(p, report_on(p, reports), inputs, change, under_way);
      continue;
    }
    // The partitions of an excluded primary wait for no absent member, because its fault delays their requests.
    if (const auto until = awaited.until(p, record); until && !inputs.exclusions.is_drained(record.primary)) {
      retry_by(*until);
      continue;
    }
    const auto living = std::count_if(record.backups.begin(), record.backups.end(),
                                      [&](NodeId backup) { return is_alive(change.map(), backup, inputs); });
    const bool lacks_copy = static_cast<std::size_t>(living) < plan_.target()[p].backups.size();
    if (lacks_copy) is_only_rebalancing_ = false;
    (lacks_copy ? lacking : others).push_back(p);
  }
  // A repair keeps the usual limit, because its first copies share a map with the failover.
  if (is_only_rebalancing_) {
    max_moves_per_node_ = static_cast<std::uint32_t>(
        std::clamp<std::uint64_t>(small_batch_size(change.map(), inputs), limits_.usual, limits_.small));
  }
  for (const std::vector<PartitionId>* partitions : {&lacking, &others}) {
    for (const PartitionId p : *partitions)
      begin_partition(p, report_on(p, reports), inputs, change, under_way);
  }
}

void MoveDriver::begin_partition(PartitionId p, const PartitionReport* report, const MoveInputs& inputs,
                                 MapChange& change, std::map<NodeId, std::uint32_t>& under_way) {
  const PartitionRecord& record = change.map().partitions[p];
  const PartitionHolders& target = plan_.target()[p];
  const auto is_missing = [&](NodeId node) { return !record.is_held_by(node) && !record.has_learner(node); };
  std::vector<NodeId> wanted = everybody(target);
  std::erase_if(wanted, [&](NodeId node) { return !is_missing(node); });
  if (wanted.empty()) {
    if (record.primary != target.primary && record.is_held_by(target.primary)) ++moves_left_[target.primary];
    return;
  }
  const auto has_old_copy = [&](NodeId node) { return inputs.members.of(node).old_copy(p).has_value(); };
  std::stable_partition(wanted.begin(), wanted.end(), has_old_copy);
  // The reports tell sizes, room and weights. A missing copy waits only for those of its sender and its receiver.
  const auto stays = [&](NodeId node) { return is_target(change.map(), node, inputs); };
  const bool only_evens_out = count_holders(record, stays) > target.backups.size();
  const bool is_early = (only_evens_out && awaits_weights_) || wanted.front() == inputs.departing ||
                        !inputs.members.have_reported({record.primary, wanted.front()});
  if (is_early || awaits_reports_ || awaits_old_copy(p, record.primary, wanted.front(), inputs)) {
    ++moves_left_[wanted.front()];
    retry_by(inputs.now + kFirstBackOff);
    return;
  }
  avoid_broken_links(p, change.map(), inputs, wanted);
  // Begin no copy while another copy of this partition runs, or while its stopped primary waits for the leader's
  // decision.
  // But a short partition does not wait for a full copy if an old one can catch up.
  const bool is_short = change.map().is_short(record);
  const bool overtakes = is_short && !wanted.empty() && has_old_copy(wanted.front());
  const bool is_busy = (!record.learners.empty() && !overtakes) || (report != nullptr && report->stopped);
  for (const NodeId node : wanted) {
    ++moves_left_[node];
    std::uint32_t& from = under_way[record.primary];
    std::uint32_t& to = under_way[node];
    const bool has_room = (from < max_moves_per_node_ || overtakes) && to < max_moves_per_node_;
    if (is_held_off(node, inputs.now) || is_busy || node != wanted.front() || !has_room) continue;
    if (record.has_learner(node)) continue;  // it stands in for a node behind a broken link, and has begun
    // A full copy erases the learner's entries first. Below the minimum these may be the only others, so the primary
    // must ask for an old copy, whatever the member has reported.
    change.add_learner(p, node, has_old_copy(node) || is_short);
    inputs.members.find(node)->room_doubt.note_attempt();
    last_batch_ = inputs.now;
    ++from;
    ++to;
  }
}

/// No full copy can pass a hole. But an old copy catches up if the keys that it has missed can be read.
void MoveDriver::begin_beside_hole(PartitionId p, const MoveInputs& inputs, MapChange& change) {
  constexpr int kLeasesBetweenAttempts = 60;
  for (const auto& [node, member] : inputs.members.all()) {
    const PartitionRecord& record = change.map().partitions[p];
    if (!record.learners.empty() || record.is_held_by(node) || !member.old_copy(p) ||
        !is_target(change.map(), node, inputs))
      continue;
    Instant& due = catch_ups_due_.try_emplace({p, node}, inputs.now).first->second;
    if (due <= inputs.now) {
      change.add_learner(p, node, /*has_old_copy=*/true);
      due = inputs.now + kLeasesBetweenAttempts * lease_;
    }
    retry_by(due);
  }
}

void MoveDriver::retry_by(Instant time) { retry_at_ = std::min(retry_at_.value_or(time), time); }

bool MoveDriver::is_held_off(NodeId target, Instant now) {
  const auto back_off = back_offs_.find(target);
  if (back_off == back_offs_.end() || now >= back_off->second.until) return false;
  retry_by(back_off->second.until);
  return true;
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
    if (!must_anybody_hand_over && !target.backups.empty() && !record.has_backup(target.primary)) continue;
    if (was_ordered(p, record.epoch) && inputs.now - last_orders_[p].at < kOrderAgain) continue;
    if ((proposal != nullptr && proposal->partitions[p] != record) || inputs.suspect.contains(p)) continue;
    const bool has_successor = target.primary != record.primary || inputs.must_hand_over(record.primary);
    if (record.learners.empty() && (!has_successor || record.backups.empty())) continue;
    if (record.learners.empty() && !is_complete(record, target) && !inputs.must_hand_over(record.primary)) continue;
    const PartitionStatus at = look_at(p, report_on(p, reports), inputs, chosen);
    if (at.has_stopped || !at.is_served) continue;
    const bool is_ready = at.is_direct() ? !at.level.empty()
                                         : successor_of(at, inputs, chosen) ||
                                               (target.primary != record.primary && record.learners.empty() &&
                                                is_target(chosen, target.primary, inputs) &&
                                                is_complete(record, target) && have_answered(target, inputs) &&
                                                !(awaits_weights_ && is_target(chosen, record.primary, inputs)));
    if (!is_ready) continue;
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

/// Delays new copies to `target` after a failure. Failures during this delay do not count: one broken connection can
/// end the copies of many partitions.
void MoveDriver::back_off(NodeId target, Instant now) {
  const auto [place, is_first] = back_offs_.try_emplace(target, BackOff{kFirstBackOff, now + kFirstBackOff});
  BackOff& back_off = place->second;
  if (is_first || now < back_off.until) return;
  back_off.delay = std::min(2 * back_off.delay, kLongestBackOff);
  back_off.until = now + back_off.delay;
}

}  // namespace dht::cluster
