#include "leader/moves/target_layout.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <tuple>
#include <utility>

#include "map/copy_rules.h"
#include "map/node_roles.h"

namespace dht::cluster {

namespace {

/// The nodes that hold a partition. A learner counts as if its copy were complete.
PartitionHolders holding(const PartitionRecord& record, std::uint32_t replicas) {
  PartitionHolders holding{record.primary, record.backups};
  for (const LearnerRecord& learner : record.learners) {
    if (replicas == 1) {
      holding.primary = learner.node;
    } else {
      holding.backups.push_back(learner.node);
    }
  }
  return holding;
}

/// Lists the node as a backup of each partition of which it has an old copy: it needs only the missing changes to
/// become a backup.
void add_old_copies(NodeId node, const std::vector<PartitionId>& partitions, const ClusterMap& map,
                    std::vector<PartitionHolders>& now) {
  if (map.replicas() == 1) return;
  for (const PartitionId p : partitions) {
    if (p >= now.size() || now[p].primary == node || contains(now[p].backups, node)) continue;
    now[p].backups.push_back(node);
  }
}

/// True if every old copy in `now` is also in `before`. Only additional old copies need a new plan.
bool has_no_more(const std::vector<std::vector<PartitionId>>& now,
                 const std::vector<std::vector<PartitionId>>& before) {
  if (now.size() != before.size()) return false;
  for (std::size_t i = 0; i < now.size(); ++i) {
    if (!std::includes(before[i].begin(), before[i].end(), now[i].begin(), now[i].end())) return false;
  }
  return true;
}

/// Gives the role of `from`, if it has one, to `to`.
PartitionHolders passed(PartitionHolders holders, NodeId from, NodeId to) {
  if (!contains(everybody(holders), from)) return holders;
  std::erase(holders.backups, to);
  if (holders.primary == to) std::erase(holders.backups, from);
  if (holders.primary == from) holders.primary = to;
  std::ranges::replace(holders.backups, from, to);
  std::ranges::sort(holders.backups);
  return holders;
}

bool is_listed(NodeId node, const std::vector<ZonedMember>& members) {
  return std::ranges::binary_search(members, node, {}, &ZonedMember::id);
}

bool have_reported(const std::vector<ZonedMember>& members, const MemberTracker& tracker) {
  return std::ranges::all_of(members,
                             [&](const ZonedMember& one) { return tracker.of(one.id).reported_at.has_value(); });
}

/// Gives the primaries of the `slow` members to their backups. The present primary comes first, so that a new plan
/// moves nothing.
void spare_primaries(const std::vector<NodeId>& slow, const ClusterMap& map, std::vector<PartitionHolders>& plan) {
  std::map<NodeId, std::size_t> taken;
  for (PartitionId p = 0; p < plan.size(); ++p) {
    PartitionHolders& holders = plan[p];
    if (!contains(slow, holders.primary) || holders.backups.empty()) continue;
    NodeId& best = *std::ranges::min_element(holders.backups, {}, [&](NodeId backup) {
      return std::tuple(contains(slow, backup), backup != map.partitions[p].primary, taken[backup]);
    });
    if (contains(slow, best)) continue;
    ++taken[best];
    std::swap(holders.primary, best);
    std::ranges::sort(holders.backups);
  }
}

/// True if a holder that the plan leaves out should keep its copy rather than let it go missing.
bool can_keep_copy(NodeId node, const ClusterMap& map, const MoveInputs& inputs) {
  if (!is_active(map, node)) return inputs.members.of(node).leave_checks_room.value_or(true);
  return !inputs.must_hand_over(node) && !inputs.exclusions.is_drained(node);
}

/// Gives the placed copies their roles. If copies are missing, holders that should go may stay.
PartitionHolders holders_after(const CopyPlacement& at, NodeId planned_primary, const ClusterMap& map,
                               const MoveInputs& inputs) {
  const PartitionRecord& record = map.partitions[at.partition];
  std::vector<NodeId> nodes = at.placed;
  const auto keep = [&](NodeId node) {
    if (nodes.size() == at.planned.size() || contains(nodes, node) || !is_alive(map, node, inputs)) return;
    if (nodes.size() < map.copies.wanted_minimum || can_keep_copy(node, map, inputs)) nodes.push_back(node);
  };
  keep(record.primary);
  std::ranges::for_each(record.backups, keep);
  if (nodes.empty()) return {record.primary};
  // A hand-over drops the holders that are no targets, unless the minimum needs them.
  const bool would_drop = nodes.size() > std::max<std::size_t>(at.placed.size(), map.copies.wanted_minimum);
  NodeId primary = contains(at.placed, record.primary) ? record.primary : nodes.front();
  if (contains(nodes, planned_primary)) primary = planned_primary;
  if (would_drop && contains(nodes, record.primary)) primary = record.primary;
  std::erase(nodes, primary);
  std::ranges::sort(nodes);
  return {primary, std::move(nodes)};
}

}  // namespace

bool TargetLayout::update(const ClusterMap& map, const MoveInputs& inputs) {
  note_failures(map);
  const bool is_new = update_ideal(map, inputs);
  if (is_new || inputs.now >= next_fit_) fit(map, inputs);
  std::erase_if(exchanges_, [&](const Exchange& one) {
    const auto has_moved = [&](PartitionId p) { return is_ideal(p) && !unsettled_.contains(p); };
    return has_moved(one.heavy) && has_moved(one.light);
  });
  std::erase_if(cancelled_,
                [&](const auto& item) { return !contains(map.partitions[item.first].learners, item.second); });
  const bool must_cancel = std::ranges::any_of(exchanges_, [&](const Exchange& one) { return lacks_room(one, map); });
  return (must_cancel && update(map, inputs)) || is_new;
}

bool TargetLayout::lacks_room(const Exchange& exchange, const ClusterMap& map) const {
  return !is_ideal(exchange.heavy) && !map.partitions[exchange.heavy].is_held_by(exchange.taker);
}

bool TargetLayout::is_cancelled(PartitionId p, const LearnerRecord& learner) const {
  const auto found = cancelled_.find(p);
  return found != cancelled_.end() && found->second == learner && !contains(everybody(target_[p]), learner.node);
}

void TargetLayout::add(const std::vector<Exchange>& exchanges, const ClusterMap& map) {
  planned_from_.partitions = map.partitions;
  const auto pass = [&](PartitionId p, NodeId from, NodeId to) {
    set_target(p, passed(target_[p], from, to), map.partitions[p]);
  };
  for (const Exchange& exchange : exchanges) {
    pass(exchange.heavy, exchange.giver, exchange.taker);
    pass(exchange.light, exchange.taker, exchange.giver);
    exchanges_.push_back(exchange);
  }
  note_room_news();
}

/// An exchange whose heavy copy has not moved ends if that does not fit, or if the members have changed. The planner
/// takes the others for complete.
void TargetLayout::carry_over_exchanges(const ClusterMap& map, const std::vector<ZonedMember>& members,
                                        std::vector<PartitionHolders>& now) {
  const auto stays = [&](NodeId node) { return is_listed(node, members); };
  std::erase_if(exchanges_, [&](const Exchange& one) {
    const bool must_yield = members != members_ && !map.partitions[one.heavy].is_held_by(one.taker);
    if (!must_yield && !lacks_room(one, map) && stays(one.giver) && stays(one.taker)) {
      now[one.heavy] = passed(now[one.heavy], one.giver, one.taker);
      now[one.light] = passed(now[one.light], one.taker, one.giver);
      return false;
    }
    for (const PartitionId p : {one.heavy, one.light}) {
      const PartitionRecord& record = map.partitions[p];
      // If a holder has gone, the learner replaces it.
      if (record.learners.size() == 1 && count_holders(record, stays) >= map.replicas())
        cancelled_[p] = record.learners[0];
    }
    return true;
  });
  for (const auto& [p, learner] : cancelled_) {
    const PartitionRecord& record = map.partitions[p];
    if (contains(record.learners, learner)) now[p] = {record.primary, record.backups};
  }
}

/// Without this, the planner might drop the new copy of an exchange as well as any other.
void TargetLayout::drop_fullest_holders(const ClusterMap& map, const MemberTracker& tracker,
                                        const std::vector<ZonedMember>& members, std::vector<PartitionHolders>& now) {
  const auto find = [&](NodeId node) { return std::ranges::lower_bound(members, node, {}, &ZonedMember::id); };
  const bool knows_sizes = have_reported(members, tracker);
  std::map<NodeId, std::uint64_t> dropped_bytes;
  for (PartitionId p = 0; p < now.size(); ++p) {
    if (now[p].backups.size() != map.replicas()) continue;
    const std::vector<NodeId> holders = everybody(now[p]);
    if (!std::ranges::all_of(holders, [&](NodeId node) { return is_listed(node, members); })) continue;
    if (!knows_sizes) awaits_sizes_.insert(p);
    const NodeId fullest = std::ranges::max(holders, {}, [&](NodeId node) {
      const auto in_zone = std::ranges::count(holders, find(node)->zone, [&](NodeId one) { return find(one)->zone; });
      const std::uint64_t bytes = saturating_sub(tracker.of(node).report.copies.held_bytes, dropped_bytes[node]);
      return std::pair(in_zone, bytes / find(node)->weight);
    });
    const std::vector<PartitionSize>& largest = tracker.of(fullest).report.copies.largest;
    const auto large = std::ranges::find(largest, p, &PartitionSize::partition);
    if (!knows_sizes || large == largest.end()) continue;
    dropped_bytes[fullest] += large->bytes;
    if (now[p].primary == fullest) now[p].primary = {};
    std::erase(now[p].backups, fullest);
  }
}

/// A new leader does not know why copies are missing. It assumes a failure if a member is down.
void TargetLayout::note_failures(const ClusterMap& map) {
  if (target_.empty()) {
    if (std::ranges::count(map.nodes, NodeState::down, &NodeRecord::state) == 0) return;
    for (PartitionId p = 0; p < map.partitions.size(); ++p) {
      if (map.partitions[p].holders() < map.replicas()) hit_by_failure_.insert(p);
    }
    return;
  }
  for (const std::size_t changed : map.partitions.differing_indices(last_seen_)) {
    const auto p = static_cast<PartitionId>(changed);
    const PartitionRecord& record = map.partitions[p];
    const auto has_failed = [&](NodeId node) {
      return !record.is_held_by(node) && (map.find(node) == nullptr || map.find(node)->state != NodeState::leaving);
    };
    if (record.holders() >= map.replicas()) {
      hit_by_failure_.erase(p);
    } else if (count_holders(last_seen_[p], has_failed) != 0) {
      hit_by_failure_.insert(p);
    }
  }
}

void TargetLayout::fit(const ClusterMap& map, const MoveInputs& inputs) {
  next_fit_ = inputs.now + std::chrono::milliseconds(map.settings.lease_ms);
  for (auto& [p, holders] : std::exchange(ideal_, {}))
    set_target(p, std::move(holders), map.partitions[p]);
  without_room_.clear();
  too_small_.clear();
  if (unsettled_.empty() || members_.empty() || !has_limits(map, inputs.members)) return;
  RoomSurvey survey(map, inputs.members);
  std::vector<CopyPlacement> placements;
  for (const PartitionId p : unsettled_) {
    if (!std::ranges::binary_search(silent_, map.partitions[p].primary) &&
        !std::ranges::binary_search(silent_, target_[p].primary))
      placements.push_back(placement_of(p, map, inputs, survey));
  }
  too_small_ = place_copies(placements, members_, map.copies.wanted_minimum, survey);
  for (const CopyPlacement& at : placements) {
    if (std::ranges::is_permutation(at.placed, at.planned)) continue;
    const PartitionId p = at.partition;
    if (const std::size_t missing = at.planned.size() - at.placed.size()) without_room_[p] = missing * survey.size(p);
    ideal_[p] = target_[p];
    set_target(p, holders_after(at, target_[p].primary, map, inputs), map.partitions[p]);
  }
}

CopyPlacement TargetLayout::placement_of(PartitionId p, const ClusterMap& map, const MoveInputs& inputs,
                                         const RoomSurvey& survey) const {
  const PartitionRecord& record = map.partitions[p];
  CopyPlacement at{.partition = p, .planned = everybody(target_[p])};
  const auto add = [&](NodeId node) {
    if (is_listed(node, members_) && !contains(at.present, node)) at.present.push_back(node);
  };
  add(record.primary);
  std::ranges::for_each(record.backups, add);
  std::ranges::for_each(record.learners, add, &LearnerRecord::node);
  for (std::size_t i = 0; i < members_.size(); ++i) {
    const NodeId node = members_[i].id;
    if (old_copies_[i].empty() || !inputs.members.of(node).old_copy(p) || !survey.may_catch_up(node)) continue;
    // A catch-up that only evens out shares has the lowest level.
    if (at.present.size() < at.planned.size() || survey.room(node, CopyPurpose::rebalance) != 0) add(node);
  }
  const std::size_t living = count_holders(record, [&](NodeId node) { return is_alive(map, node, inputs); });
  const std::size_t before = hit_by_failure_.contains(p) ? map.replicas() : record.holders();
  at.lost = saturating_sub(before, living + record.learners.size());
  return at;
}

/// Gives the role of a primary that is an outlier to another planned member, or else to a present holder. So no plan
/// returns a partition to the member that has had to hand it over. `spare_primaries` has spread most of these roles,
/// but it knows neither the holders outside the plan, nor what `fit` changes.
PartitionHolders TargetLayout::with_sound_primary(PartitionHolders holders, const PartitionRecord& record) const {
  if (!outliers_.contains(holders.primary)) return holders;
  std::vector<NodeId> sound = everybody({record.primary, record.backups});
  sound.insert(sound.end(), holders.backups.begin(), holders.backups.end());
  std::erase_if(sound, [&](NodeId node) { return !is_listed(node, members_) || outliers_.contains(node); });
  if (sound.empty()) return holders;
  // The present primary comes first, so that a new plan moves nothing.
  const NodeId best = std::ranges::min(sound, {}, [&](NodeId node) {
    return std::tuple(!contains(holders.backups, node), contains(slow_, node), node != record.primary);
  });
  std::ranges::replace(holders.backups, best, holders.primary);
  std::ranges::sort(holders.backups);
  holders.primary = best;
  return holders;
}

void TargetLayout::set_target(PartitionId p, PartitionHolders holders, const PartitionRecord& record) {
  target_[p] = with_sound_primary(std::move(holders), record);
  unsettled_.erase(p);
  if (!is_settled(p, record)) unsettled_.insert(p);
}

bool TargetLayout::update_ideal(const ClusterMap& map, const MoveInputs& inputs) {
  std::vector<ZonedMember> members;
  std::vector<NodeId> silent;
  std::vector<NodeId> slow;
  for (const NodeRecord& node : map.nodes) {
    if (is_target(map, node.id, inputs)) {
      members.push_back({node.id, node.zone_name(), inputs.members.of(node.id).report.usage.weight});
      if (inputs.members.of(node.id).relief != Warning::Relief::none || inputs.is_outlier(node.id))
        slow.push_back(node.id);
    } else if (node.state != NodeState::joining && !is_alive(map, node.id, inputs)) {
      silent.push_back(node.id);
    }
  }
  disks_first_.apply(map, inputs.members, members);
  std::vector<std::vector<PartitionId>> old_copies;
  for (const ZonedMember& member : members) {
    std::vector<PartitionId>& partitions = old_copies.emplace_back();
    for (const RetainedCopy& copy : inputs.members.of(member.id).report.old_copies)
      partitions.push_back(copy.partition);
  }
  const bool is_same = map.replicas() == planned_from_.replicas() && members == members_ && silent == silent_ &&
                       slow == slow_ && inputs.members.outliers() == outliers_ && has_no_more(old_copies, old_copies_);
  const bool has_new_sizes = !awaits_sizes_.empty() && have_reported(members, inputs.members);
  const bool must_cancel = std::ranges::any_of(exchanges_, [&](const Exchange& one) { return lacks_room(one, map); });
  if (is_same && !has_new_sizes && !must_cancel && track_changes(map)) return false;
  std::vector<PartitionHolders> now;
  now.reserve(map.partitions.size());
  for (const PartitionRecord& record : map.partitions)
    now.push_back(holding(record, map.replicas()));
  carry_over_exchanges(map, members, now);
  const bool is_new_leader = target_.empty() || !std::exchange(awaits_sizes_, {}).empty();
  if (balances_bytes_ && is_new_leader) drop_fullest_holders(map, inputs.members, members, now);
  for (std::size_t i = 0; i < members.size(); ++i)
    add_old_copies(members[i].id, old_copies[i], map, now);
  target_ = plan_layout(std::move(now), members, silent, map.replicas());
  spare_primaries(slow, map, target_);
  planned_from_ = map;
  last_seen_ = map.partitions;
  members_ = std::move(members);
  silent_ = std::move(silent);
  slow_ = std::move(slow);
  old_copies_ = std::move(old_copies);
  outliers_ = inputs.members.outliers();
  unsettled_.clear();
  ideal_.clear();
  for (PartitionId p = 0; p < target_.size(); ++p)
    set_target(p, std::move(target_[p]), map.partitions[p]);
  return true;
}

/// Looks at the partitions that have changed since the last `update`. Returns false if a new plan is needed.
bool TargetLayout::track_changes(const ClusterMap& map) {
  // If no node could hold partitions, the plan only repeats the state at that time. Do not keep such a plan.
  if (members_.empty()) return false;
  for (const std::size_t changed : map.partitions.differing_indices(last_seen_)) {
    const auto p = static_cast<PartitionId>(changed);
    if (!leads_to_target(p, map.partitions[p])) return false;
    // A node that is leaving or draining is in the target only to keep its copy. It must not get a new one.
    const auto is_outdated = [&](NodeId node) {
      return !is_listed(node, members_) && !map.partitions[p].is_held_by(node);
    };
    if (std::ranges::any_of(everybody(target_[p]), is_outdated)) note_room_news();
    unsettled_.erase(p);
    if (!is_settled(p, map.partitions[p])) unsettled_.insert(p);
  }
  last_seen_ = map.partitions;
  return true;
}

/// True if the partition is between its state when the plan was made and its planned state. Its primary must be the
/// primary in one of these two states. Each backup and learner must have a role in one of them.
bool TargetLayout::leads_to_target(PartitionId p, const PartitionRecord& record) const {
  const PartitionRecord& begin = planned_from_.partitions[p];
  const PartitionHolders& target = target_[p];
  if (record.primary != begin.primary && record.primary != target.primary) return false;
  // The plan leaves out each partition whose primary is silent. If such a partition has changed, make a new plan.
  if (std::ranges::binary_search(silent_, target.primary) && record != begin) return false;
  const auto is_expected = [&](NodeId node) {
    return holds_or_learns(begin, node) || target.primary == node || contains(target.backups, node);
  };
  return std::ranges::all_of(record.backups, is_expected) &&
         std::ranges::all_of(record.learners, is_expected, &LearnerRecord::node);
}

bool TargetLayout::is_settled(PartitionId p, const PartitionRecord& record) const {
  return record.learners.empty() && record.primary == target_[p].primary && record.backups == target_[p].backups;
}

}  // namespace dht::cluster
