#include "leader/requests/leave_requests.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "leader/map_delivery.h"
#include "leader/refusal.h"
#include "leader/requests/automatic_minimum.h"
#include "leader/room/room.h"
#include "map/copy_rules.h"
#include "map/node_roles.h"

namespace dht::cluster {

using wire::Answer;
using wire::CallKind;

namespace {

/// The short partitions that hold a leave back: all of them if the minimum is fixed, and otherwise those of which the
/// leaving member has a copy.
std::vector<PartitionId> short_partitions_of(const ClusterMap& map, NodeId leaving, const LeaderContext& context) {
  const TrackedMember& member = context.members.of(leaving);
  std::vector<PartitionId> found;
  for (PartitionId p = 0; p < map.partitions.size(); ++p) {
    const PartitionRecord& record = map.partitions[p];
    if (!map.is_short(record)) continue;
    if (!map.copies.is_automatic || member.old_copy(p) || holds_or_learns(record, leaving)) found.push_back(p);
  }
  return found;
}

/// True if the member's last report may lack an old copy that `short_partitions_of` must see.
bool awaits_old_copies(const ClusterMap& map, NodeId leaving, const LeaderContext& context) {
  return map.copies.is_automatic && !context.members.of(leaving).has_reported_since(context.map->revision) &&
         count_short_partitions(map) != 0;
}

/// Returns why the member cannot leave, or an empty text.
std::string why_needed(const ClusterMap& map, NodeId leaving, const LeaderContext& context) {
  const auto others = std::ranges::count_if(map.nodes, [&](const NodeRecord& node) {
    return node.id != leaving && node.state == NodeState::active && context.is_alive(node.id) &&
           !context.members.of(node.id).is_damaged();
  });
  if (others == 0) return "no other member answers that could take its partitions";
  if (std::cmp_less(others, fixed_minimum(map))) {
    return fmt::format(
        "the minimum of {0} copies needs {0} other members that answer. Add a member, or lower the minimum with 'dht "
        "set-copies'",
        map.copies.wanted_minimum);
  }
  const auto is_at_risk = [&map](PartitionId p) { return is_down(map, map.partitions[p].primary); };
  if (std::ranges::none_of(short_partitions_of(map, leaving, context), is_at_risk)) return {};
  return "it may have the last copy of partitions whose other members are down. Start or forget these members first";
}

/// Returns the figures if the member has asked for the check, and its copies do not fit. Otherwise empty.
std::string why_no_room(const ClusterMap& map, NodeId leaving, const LeaderContext& context) {
  if (!context.members.of(leaving).leave_checks_room.value_or(false) || !holds_any_partition(map, leaving)) return {};
  // Clients may take the room during the leave. It is cancelled only when nothing moves any more.
  if (!is_active(map, leaving) && has_learners(map)) return {};
  std::vector<NodeId> others = staying_members(map, context);
  std::erase(others, leaving);
  return RoomSurvey(map, context.members).why_too_small(others, map.replicas(), map);
}

std::optional<Answer> refuse_leave(const ClusterMap& map, const NodeRecord& node, const LeaderContext& context) {
  if (const std::string need = why_needed(map, node.id, context); !need.empty())
    return refusal(Errc::not_applied, fmt::format("{} stays a member: {}", node.name, need));
  const std::string figures = why_no_room(map, node.id, context);
  if (figures.empty()) return std::nullopt;
  return refusal(Errc::out_of_memory,
                 fmt::format("the copies of {} would not fit on the other members. {}", node.name, figures));
}

}  // namespace

LeaveRequests::Leave* LeaveRequests::find(NodeId node) {
  const auto found = std::find_if(queue_.begin(), queue_.end(), [node](const Leave& l) { return l.node == node; });
  return found != queue_.end() ? &*found : nullptr;
}

void LeaveRequests::ask(NodeId node, const LeaderContext& context) {
  const NodeRecord* record = context.map->find(node);
  if (record != nullptr && record->state == NodeState::joining) {
    context.waiting.answer(CallKind::leave, node,
                           refusal(Errc::conflict, fmt::format("{} is still joining this cluster", record->name)),
                           context.effects);
    return;
  }
  // If the node has left and joined again, drop its earlier leave.
  if (record != nullptr) std::erase_if(queue_, [node](const Leave& l) { return l.node == node && l.removed_at; });
  if (find(node) != nullptr) return;
  Leave leave{.node = node, .begun = context.now, .total = primaries_of(*context.map, node)};
  if (record != nullptr) {
    leave.name = record->name;
  } else {
    leave.removed_at = context.map->revision;
  }
  queue_.push_back(std::move(leave));
}

void LeaveRequests::adopt(const ClusterMap& map, Instant now) {
  for (const NodeRecord& node : map.nodes) {
    // A leave with `removed_at` is complete. If the node is leaving again, that is a new leave.
    const bool is_known =
        std::any_of(queue_.begin(), queue_.end(), [&](const Leave& l) { return l.node == node.id && !l.removed_at; });
    if (node.state != NodeState::leaving || is_known) continue;
    queue_.push_back({.node = node.id, .name = node.name, .begun = now, .total = primaries_of(map, node.id)});
  }
  for (Leave& leave : queue_) {
    if (!leave.removed_at && map.find(leave.node) == nullptr) leave.removed_at = map.revision;
  }
}

void LeaveRequests::begin(const LeaderContext& context, MapChange& change) {
  bool has_begun = false;
  std::erase_if(queue_, [&](const Leave& leave) {
    const NodeRecord* node = change.map().find(leave.node);
    if (leave.removed_at || node == nullptr) return false;
    if (std::optional<Answer> refused = refuse_leave(change.map(), *node, context)) {
      if (node->state == NodeState::leaving) change.cancel_leave(leave.node);
      context.waiting.answer(CallKind::leave, leave.node, *std::move(refused), context.effects);
      return true;
    }
    if (node->state != NodeState::active || !context.is_alive(leave.node)) return false;
    const bool awaits_reports = context.members.of(leave.node).leave_checks_room.value_or(false) &&
                                !context.members.have_reported(staying_members(change.map(), context));
    if (awaits_reports || awaits_old_copies(change.map(), leave.node, context)) return false;
    change.begin_leave(leave.node);
    has_begun = true;
    return false;
  });
  if (has_begun) fit_minimum_to_departure(context, change);
  fit_minimum_to_stalled_leave(context, change);
}

void LeaveRequests::remove(const LeaderContext& context, MapChange& change) const {
  for (const Leave& leave : queue_) {
    if (leave.removed_at) continue;
    // Wait until the member has no role in the chosen map. So the member learns that it has no role before it is
    // removed.
    const NodeRecord* node = context.map->find(leave.node);
    if (node == nullptr || node->state != NodeState::leaving || !is_removable(*context.map, leave.node)) continue;
    const NodeRecord* still = change.map().find(leave.node);
    if (still == nullptr || still->state != NodeState::leaving) continue;
    // A leaving member may have kept a copy of a short partition.
    if (awaits_old_copies(change.map(), leave.node, context)) continue;
    if (!short_partitions_of(change.map(), leave.node, context).empty()) continue;
    if (is_removable(change.map(), leave.node)) change.remove_node(leave.node);
  }
}

void LeaveRequests::answer(const LeaderContext& context) {
  std::erase_if(queue_, [&](const Leave& leave) {
    if (!leave.removed_at) return false;
    if (!everybody_has(*leave.removed_at, context)) return false;
    // The former member's clients need the map to find the nodes that hold its partitions now.
    Answer done;
    done.map = context.map;
    context.waiting.answer(CallKind::leave, leave.node, std::move(done), context.effects);
    return true;
  });
}

void LeaveRequests::report(const ClusterMap& map, Instant now, std::vector<JoinLeaveProgress>& reports) const {
  for (const Leave& leave : queue_) {
    if (leave.removed_at) continue;
    const std::uint64_t left = std::min(leave.total, primaries_of(map, leave.node));
    const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(now - leave.begun);
    reports.push_back({.is_join = false,
                       .node = leave.node,
                       .name = leave.name,
                       .done = leave.total - left,
                       .total = leave.total,
                       .age_ms = static_cast<std::uint64_t>(age.count())});
  }
}

}  // namespace dht::cluster
