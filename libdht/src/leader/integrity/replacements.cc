#include "leader/integrity/replacements.h"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "leader/integrity/copy_faults.h"
#include "leader/moves/absence.h"
#include "map/node_roles.h"

namespace dht::cluster {

namespace {

/// Faults often come together. So a member whose copies still serve keeps them until the cluster has been stable so
/// long.
constexpr Duration kStableBeforeReplacement = std::chrono::seconds(10);

/// A member that has just crashed still counts as running.
bool have_all_reported_after(Instant time, const LeaderContext& context) {
  return std::ranges::all_of(context.map->nodes, [&](const NodeRecord& node) {
    return !is_member(&node) || context.members.of(node.id).reported_time > time;
  });
}

bool may_replace_itself(const CopyFault& fault, const LeaderContext& context) {
  return fault.stage == CopyFault::Stage::replaceable && fault.replacement_obstacle == "" && fault.node != context.self;
}

}  // namespace

wire::Answer Replacements::ask(const wire::Call& call, std::uint64_t now_ms, const LeaderContext& context,
                               bool are_copies_moving) const {
  const ClusterMap& map = *context.map;
  wire::Answer answer{.hello = {.may_replace = false}};
  // A node that cannot read its directory does not know its id.
  const bool asks_by_name = map.find(call.node.id) == nullptr;
  const NodeRecord* const node = asks_by_name ? map.find_name(call.node.name) : map.find(call.node.id);
  if (node == nullptr) {
    answer.message = fmt::format(
        "The cluster has no member \"{}\". Check --name and --join. If this member was removed, it replaces its "
        "directory when no member is down, provided that the file origin there names this cluster. Otherwise move the "
        "directory aside, and start the node with an empty one.",
        call.node.name);
    return answer;
  }
  if (asks_by_name && node->state != NodeState::down) {
    answer.message = fmt::format("The member \"{}\" at {} is not marked down. If that lasts, check --name.", node->name,
                                 to_string(node->address));
    return answer;
  }
  if (context.members.is_forked(node->id)) {
    answer.message = describe(Warning{.kind = Warning::Kind::forked_member, .node = node->id}, map);
    return answer;
  }
  TrackedMember& member = *context.members.find(node->id);
  // The node is silent during each new attempt to open its directory, which needs no new verification.
  constexpr Duration kLongestOpening = std::chrono::minutes(10);
  if (asks_by_name &&
      (!member.asks_for_replacement(context.now - kLongestOpening) || member.report.damage != call.report.damage)) {
    member.report.damage = call.report.damage;
    member.report.usage.scrub = ScrubStatus{.requested = now_ms};
  }
  const Duration validity = std::chrono::seconds(5) + std::chrono::milliseconds(map.settings.lease_ms);
  member.replacement = {context.now + validity, call.hello.replacement_obstacle.value_or("")};

  answer.copy_faults = list_copy_faults(context, are_copies_moving);
  const auto fault = std::ranges::find_if(answer.copy_faults, [node](const CopyFault& one) {
    return one.node == node->id && one.kind == CopyFault::Kind::damaged;
  });
  if (fault == answer.copy_faults.end()) return {.hello = {.may_replace = false}};
  answer.message = describe(*fault, map);
  answer.hello.may_replace = chosen_ == node->id && have_all_reported_after(due_at_, context) && !context.proposal &&
                             !are_copies_moving && !is_any_member_in_transit(context) &&
                             !holds_any_partition(map, chosen_) && may_replace_itself(*fault, context);
  return answer;
}

void Replacements::choose(const LeaderContext& context, bool are_copies_moving, MapChange& change) {
  const auto asks = [&context](const auto& item) { return item.second.asks_for_replacement(context.now); };
  std::vector<CopyFault> due;
  if (change.empty() && !are_copies_moving && std::ranges::any_of(context.members.all(), asks) &&
      !is_any_member_in_transit(context))
    due = list_copy_faults(context, are_copies_moving);
  std::erase_if(due, [&context](const CopyFault& fault) { return !may_replace_itself(fault, context); });
  if (!std::ranges::contains(due, chosen_, &CopyFault::node)) {
    chosen_ = due.empty() ? NodeId{} : due.front().node;
    const bool serves = is_active(*context.map, chosen_) && holds_any_partition(*context.map, chosen_);
    due_at_ = context.now + (serves ? kStableBeforeReplacement : Duration{0});
  }
  if (!chosen_ || !have_all_reported_after(due_at_, context)) return;
  for (PartitionId p = 0; p < change.map().partitions.size(); ++p) {
    if (change.map().partitions[p].has_backup(chosen_)) change.remove_backup(p, chosen_);
  }
  if (!change.empty()) due_at_ = context.now;
}

/// Such a member may be in the middle of its own replacement.
bool Replacements::is_any_member_in_transit(const LeaderContext& context) const {
  return std::ranges::any_of(context.map->nodes, [&](const NodeRecord& node) {
    const TrackedMember& member = context.members.of(node.id);
    if (node.state != NodeState::down)
      return !member.reported_at || member.joined_at || member.returned_at || member.step_aside;
    return node.is_durable && !member.asks_for_replacement(context.now) &&
           !is_overdue(node.id, *context.map, context.members, context.now, return_patience_);
  });
}

}  // namespace dht::cluster
