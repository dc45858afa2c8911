#include "leader/requests/forget_requests.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "base/split.h"
#include "leader/map_delivery.h"
#include "leader/refusal.h"
#include "leader/requests/automatic_minimum.h"
#include "map/copy_rules.h"

namespace dht::cluster {

using wire::Answer;
using wire::CallKind;

namespace {

/// Returns all down members with this name. There can be several: a node that loses its disk gets a new id, and its old
/// id may stay in the map as down.
std::vector<NodeId> find_down(const ClusterMap& map, std::string_view name) {
  std::vector<NodeId> found;
  for (const NodeRecord& node : map.nodes) {
    if (node.name == name && node.state == NodeState::down) found.push_back(node.id);
  }
  return found;
}

Answer not_down(const ClusterMap& map, std::string_view name) {
  if (map.find_name(name) == nullptr) {
    return refusal(Errc::invalid_argument,
                   fmt::format("no member of this cluster is named {}; nothing was changed", name));
  }
  return refusal(
      Errc::conflict,
      fmt::format(
          "{} is not down; nothing was changed. Let this member leave instead, or stop it and wait until it is down",
          name));
}

std::string why_force_is_needed(std::string_view names, std::size_t partitions) {
  return fmt::format(
      "nothing was changed: the last current copy of {} partitions is on {}. If that data still exists, start its node "
      "again. To accept its loss, repeat the request with force=true (dht: --force; C++: force_forget)",
      partitions, names);
}

/// Returns the active members that can take over a partition, each with the number of partitions of which it is
/// primary.
std::map<NodeId, std::size_t> loads(const LeaderContext& context, const std::set<NodeId>& ineligible,
                                    const ClusterMap& map) {
  std::map<NodeId, std::size_t> loads;
  for (const NodeRecord& node : map.nodes) {
    // A damaged member may have the newest old copy, most of which it can still read.
    const bool may_hold = !ineligible.contains(node.id) || context.members.of(node.id).is_damaged();
    if (node.state == NodeState::active && context.is_alive(node.id) && may_hold) loads[node.id] = 0;
  }
  for (const PartitionRecord& record : map.partitions) {
    if (const auto holder = loads.find(record.primary); holder != loads.end()) ++holder->second;
  }
  return loads;
}

/// Ends the forgotten node's role in the partition if another node has a copy.
///
/// If the forgotten node is a backup, it is removed. If it is the primary and a backup is alive, nothing changes here:
/// failover makes a backup the primary (failover.h). If all backups are down, one of them becomes the primary, and the
/// partition is unserved until one of them returns. If there is no backup, the forgotten node stays the primary.
void pass_to_others(NodeId forgotten, PartitionId p, const LeaderContext& context, MapChange& change) {
  const PartitionRecord record = change.map().partitions[p];
  if (record.has_backup(forgotten)) change.remove_backup(p, forgotten);
  if (record.primary != forgotten || record.backups.empty()) return;
  const auto may_speak = [&](NodeId id) {
    return change.map().find(id)->state != NodeState::down || context.is_alive(id);
  };
  if (std::any_of(record.backups.begin(), record.backups.end(), may_speak)) return;
  change.fail_over(p, record.backups.front(), {record.backups.begin() + 1, record.backups.end()});
}

}  // namespace

bool ForgetRequests::ForgetRequest::names(NodeId node) const {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

/// A member lists its copy as an old one only when its map gives it no role for the copy. So after each change of these
/// partitions the members must report again.
void ForgetRequests::ForgetRequest::find_orphans(const ClusterMap& map) {
  std::map<PartitionId, PartitionRecord> found;
  for (PartitionId p = 0; p < map.partitions.size(); ++p) {
    const PartitionRecord& record = map.partitions[p];
    if (count_holders(record, [this](NodeId node) { return !names(node); }) == 0)
      found.emplace_hint(found.end(), p, record);
  }
  if (found != orphans) asked_at = map.revision;
  orphans = std::move(found);
}

void ForgetRequests::ask(const wire::Call& call, const LeaderContext& context) {
  const NodeId caller = call.node.id;
  const std::string& names = call.name;
  ForgetRequest forget{.list = names,
                       .wall_ms = call.wall_ms,
                       .asked_at = context.map->revision,
                       .keeps_last_copies = call.keeps_last_copies};
  for (const std::string& name : base::split_at_commas(names)) {
    const std::vector<NodeId> down = find_down(*context.map, name);
    forget.nodes.insert(forget.nodes.end(), down.begin(), down.end());
    if (!down.empty()) continue;
    // The caller may have repeated its request after the earlier one had removed this member. Then the earlier request
    // goes on, and its answer goes to the new call.
    const auto earlier = forgets_.find(caller);
    if (earlier != forgets_.end() && earlier->second.list == names) return;
    return context.waiting.answer(CallKind::forget, caller, not_down(*context.map, name), context.effects);
  }
  // Remove duplicates: the list may contain a name twice.
  std::sort(forget.nodes.begin(), forget.nodes.end());
  forget.nodes.erase(std::unique(forget.nodes.begin(), forget.nodes.end()), forget.nodes.end());
  forgets_[caller] = std::move(forget);
}

void ForgetRequests::judge(const LeaderContext& context) {
  for (auto& [caller, forget] : forgets_) {
    if (forget.removed_at) continue;
    forget.find_orphans(*context.map);
    const std::size_t alone = forget.orphans.size();
    std::string missing;
    forget.is_due = std::ranges::all_of(forget.orphans, [](const auto& item) { return item.second.learners.empty(); });
    for (const NodeRecord& node : context.map->nodes) {
      // A joining node has no old copies yet. A member in memory keeps some only if there was a minimum.
      const bool keeps_copies = node.is_durable || has_had_minimum(*context.map);
      const bool may_have_copies = keeps_copies && node.state != NodeState::joining;
      if (alone == 0 || !may_have_copies || forget.names(node.id)) continue;
      const bool is_missing = node.state == NodeState::down || !context.is_alive(node.id);
      if (is_missing) missing += (missing.empty() ? "" : ",") + node.name;
      if (is_missing || context.members.of(node.id).reported_at < forget.asked_at) forget.is_due = false;
    }
    forget.refusal = missing.empty()
                         ? ""
                         : fmt::format(
                               "nothing was changed: no running member has the current copy of {} partitions. Members "
                               "that are also down may have it: {}. Start {}, or forget all together: {},{}",
                               alone, missing, missing, forget.list, missing);
    if (alone == 0 || !forget.keeps_last_copies) continue;
    forget.is_due = false;
    if (forget.refusal.empty()) forget.refusal = why_force_is_needed(forget.list, alone);
  }
}

bool ForgetRequests::await_reports() const {
  return std::any_of(forgets_.begin(), forgets_.end(),
                     [](const auto& item) { return !item.second.is_due && item.second.refusal.empty(); });
}

bool ForgetRequests::concerns(NodeId node) const {
  return std::any_of(forgets_.begin(), forgets_.end(),
                     [node](const auto& item) { return item.second.is_due && item.second.names(node); });
}

void ForgetRequests::carry_out(const LeaderContext& context, const std::set<NodeId>& ineligible, MapChange& change) {
  if (forgets_.empty()) return;
  std::map<NodeId, std::size_t> holders = loads(context, ineligible, change.map());
  for (auto& [caller, forget] : forgets_) {
    if (forget.removed_at || !forget.is_due || holders.empty()) continue;
    // Remove all members of a request in one map change. With several changes, a member that returns between them would
    // lose its partitions. If a member has already returned, remove none; `answer` then tells the caller.
    const auto can_go = [&](NodeId id) {
      const NodeRecord* before = context.map->find(id);
      const NodeRecord* node = change.map().find(id);
      if (before == nullptr || node == nullptr) return true;  // the node held nothing, and is already removed
      const bool stays_down = before->state == NodeState::down && node->state == NodeState::down;
      return stays_down && !change.map().is_voter(id);
    };
    const auto is_in = [&](NodeId id) { return context.map->find(id) != nullptr; };
    if (std::none_of(forget.nodes.begin(), forget.nodes.end(), is_in)) continue;  // already carried out
    if (!std::all_of(forget.nodes.begin(), forget.nodes.end(), can_go)) continue;
    remove(forget, context, holders, change);
  }
}

void ForgetRequests::remove(ForgetRequest& forget, const LeaderContext& context, std::map<NodeId, std::size_t>& holders,
                            MapChange& change) {
  for (PartitionId p = 0; p < change.map().partitions.size(); ++p) {
    for (const NodeId node : forget.nodes)
      pass_to_others(node, p, context, change);
    const PartitionRecord& record = change.map().partitions[p];
    if (!forget.names(record.primary) || !record.backups.empty() || !record.learners.empty()) continue;
    if (!forget.orphans.contains(p)) continue;  // the members' reports may be too old for it
    const Version floor = floor_above(record, forget.wall_ms);
    const auto copy = context.members.newest_old_copy(p, *context.map);
    if (copy && !holders.contains(copy->node)) continue;  // wait until the node with the copy can take over, or is down
    if (copy) {
      change.reopen_from_copy(p, copy->node, floor);
      ++holders[copy->node];
      forget.reopened.insert(p);
      continue;
    }
    const auto least = std::min_element(holders.begin(), holders.end(),
                                        [](const auto& a, const auto& b) { return a.second < b.second; });
    change.begin_empty(p, least->first, floor);
    ++least->second;
    forget.begun_empty.insert(p);
  }
  for (const NodeId node : forget.nodes) {
    if (change.map().find(node) == nullptr || !is_removable(change.map(), node)) continue;
    change.remove_node(node);
    fit_minimum_to_departure(context, change);
  }
}

void ForgetRequests::answer(const LeaderContext& context) {
  const auto is_out = [&](NodeId node) { return context.map->find(node) == nullptr; };
  for (auto& [caller, forget] : forgets_) {
    const bool are_out = std::all_of(forget.nodes.begin(), forget.nodes.end(), is_out);
    if (!forget.removed_at && are_out) forget.removed_at = context.map->revision;
  }
  std::erase_if(forgets_, [&](const auto& item) {
    const auto& [caller, forget] = item;
    if (!forget.removed_at) {
      const auto back = std::find_if(forget.nodes.begin(), forget.nodes.end(), [&](NodeId node) {
        return !is_out(node) && context.map->find(node)->state != NodeState::down;
      });
      std::string reason = forget.refusal;
      if (back != forget.nodes.end()) {
        reason = fmt::format("{} is back with its data; no member was removed, and nothing was lost",
                             context.map->find(*back)->name);
      }
      if (reason.empty()) return false;
      context.waiting.answer(CallKind::forget, caller, refusal(Errc::conflict, std::move(reason)), context.effects);
      return true;
    }
    if (!everybody_has(*forget.removed_at, context)) return false;
    Answer done;
    done.map = context.map;
    done.reopened = static_cast<std::uint32_t>(forget.reopened.size());
    done.begun_empty = static_cast<std::uint32_t>(forget.begun_empty.size());
    context.waiting.answer(CallKind::forget, caller, std::move(done), context.effects);
    return true;
  });
}

}  // namespace dht::cluster
