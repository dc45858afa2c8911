// The part of MoveDriver that decides which copies begin, and when: batches, limits and back-off.
#include <algorithm>
#include <chrono>
#include <utility>

#include "leader/moves/move_driver.h"
#include "map/copy_rules.h"
#include "map/node_roles.h"

namespace dht::cluster {
namespace {

using std::chrono::milliseconds;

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

}  // namespace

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
    if (plan_.without_room().empty() && !plan_.is_giver(node) && warnings_.size() < kMostWarnings)
      warnings_.push_back(warning);
  }
}

bool MoveDriver::even_out(const ClusterMap& chosen, const MoveInputs& inputs) {
  if (!plan_.balances_bytes()) return false;
  const std::vector<Exchange> exchanges = balancer_.update(chosen, inputs, plan_);
  if (!exchanges.empty()) plan_.add(exchanges, chosen);
  return !exchanges.empty();
}

ExchangeState MoveDriver::exchange_state() const noexcept {
  if (!plan_.balances_bytes()) return ExchangeState::off;
  return balancer_.may_relieve() ? ExchangeState::may_relieve : ExchangeState::exhausted;
}

void MoveDriver::begin(const ClusterMap& chosen, const MoveInputs& inputs, MapChange& change) {
  if (!std::exchange(has_begun_, true)) inherit_absences(chosen, inputs, absence_limits_);
  note_absences(chosen, change.map(), inputs, absence_limits_);
  note_released_copies(chosen, change.map(), inputs.members);
  if (!is_batch_) return;
  const auto reports = inputs.members.reports_of_primaries(chosen);
  moves_left_.clear();
  planned_copies_.clear();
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
  // A failover to an outlier waits for the end of the patience (failover.h).
  const bool is_anybody_down = std::ranges::contains(change.map().nodes, NodeState::down, &NodeRecord::state);
  if (is_anybody_down && !inputs.members.outliers().empty()) retry_by(inputs.now + lease_);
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
    if (has_replaceable_outlier(p, change.map(), inputs)) {
      ++moves_left_[plan_.target()[p].primary];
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
  const auto is_missing = [&](NodeId node) { return !holds_or_learns(record, node); };
  std::vector<NodeId> wanted = everybody(target);
  std::erase_if(wanted, [&](NodeId node) { return !is_missing(node); });
  if (wanted.empty()) {
    if (record.primary != target.primary && record.is_held_by(target.primary)) ++moves_left_[target.primary];
    return;
  }
  for (const NodeId node : wanted)
    planned_copies_.emplace_back(p, node);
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
    if (record.has_learner(node)) continue;        // it stands in for a node behind a broken link, and has begun
    if (!is_active(change.map(), node)) continue;  // the target is outdated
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
