#include "leader/requests/copy_changes.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "leader/refusal.h"
#include "leader/room/room.h"
#include "map/copy_rules.h"
#include "map/node_roles.h"

namespace dht::cluster {
namespace {

std::vector<std::string> names_of(const LeaderContext& context, const auto& is_named) {
  std::vector<std::string> names;
  for (const NodeRecord& node : context.map->nodes) {
    if (is_named(node, context.members.of(node.id))) names.push_back(node.name);
  }
  return names;
}

std::optional<wire::Answer> refuse_for_syncs(const LeaderContext& context) {
  const std::string advice =
      advice_on("Restart these members without that option",
                names_of(context, [](const NodeRecord&, const TrackedMember& member) { return member.skips_syncs; }));
  if (advice.empty()) return std::nullopt;
  return refusal(Errc::incompatible, fmt::format("Nothing was changed: {}.{}", wire::kMinimumNeedsSyncs, advice));
}

std::optional<wire::Answer> refuse_for_space(std::uint32_t replicas, const LeaderContext& context) {
  const ClusterMap& map = *context.map;
  if (replicas <= map.replicas()) return std::nullopt;
  const std::string figures =
      RoomSurvey(map, context.members).why_too_small(staying_members(map, context), replicas, map);
  if (figures.empty()) return std::nullopt;
  return refusal(Errc::out_of_memory,
                 fmt::format("Nothing was changed: {} copies of each entry would not fit. {}.", replicas, figures));
}

std::optional<wire::Answer> find_copies_obstacle(CopyChanges::Counts counts, const LeaderContext& context) {
  const ClusterMap& map = *context.map;
  if (const auto reason = why_impossible(counts.replicas, std::max(counts.minimum, 1U)))
    return refusal(Errc::invalid_argument, fmt::format("Nothing was changed: {}.", *reason));
  // Lower numbers must work with any members, because they end an outage.
  const bool raises_minimum = counts.minimum > fixed_minimum(map);
  if (!raises_minimum && counts.replicas <= map.replicas()) return std::nullopt;
  const auto is_unknown = [](const NodeRecord& node, const TrackedMember& member) {
    return is_member(&node) && !member.reported_at;
  };
  if (!names_of(context, is_unknown).empty())
    return refusal_for_now(Errc::not_applied, "a member has not reported yet");
  if (!raises_minimum) return refuse_for_space(counts.replicas, context);
  const auto active = static_cast<std::size_t>(std::ranges::count(map.nodes, NodeState::active, &NodeRecord::state));
  if (active < counts.minimum) {
    return refusal(Errc::conflict, fmt::format("Nothing was changed: a minimum of {0} copies needs {0} active members, "
                                               "and the cluster has {1}. Add or start members first.",
                                               counts.minimum, active));
  }
  if (auto refused = refuse_for_syncs(context)) return refused;
  return refuse_for_space(counts.replicas, context);
}

/// Zero if the minimum is automatic.
std::uint32_t chosen_minimum(const ClusterMap& map) { return map.copies.is_automatic ? 0 : map.copies.wanted_minimum; }

bool has_counts(const ClusterMap& map, CopyChanges::Counts counts) {
  return map.replicas() == counts.replicas && chosen_minimum(map) == counts.minimum;
}

}  // namespace

wire::Answer CopyChanges::ask(Counts counts, const LeaderContext& context) {
  if (counts.replicas == 0) counts.replicas = context.map->replicas();
  if (counts.minimum == 0) counts.minimum = chosen_minimum(*context.map);
  if (unanswered_ == counts || context.now >= unanswered_until_) unanswered_.reset();
  if (has_counts(*context.map, counts)) return {.map = context.map};
  if (auto refused = find_copies_obstacle(counts, context)) return *std::move(refused);
  if (unanswered_) return refusal_for_now(Errc::not_applied, "another change is being made");
  requested_ = unanswered_ = counts;
  unanswered_until_ = context.now + std::chrono::milliseconds(context.map->settings.lease_ms);
  return refusal_for_now(Errc::not_applied, "the change is being made");
}

void CopyChanges::set_requested(const LeaderContext& context, MapChange& change) {
  const std::optional<Counts> counts = std::exchange(requested_, std::nullopt);
  if (!counts || has_counts(*context.map, *counts) || find_copies_obstacle(*counts, context)) return;
  if (counts->minimum == 0) return change.set_replicas(counts->replicas);
  change.set_copies(counts->replicas, counts->minimum);
}

void CopyChanges::note_progress(const LeaderContext& context, MapChange& change) {
  const ClusterMap& map = change.map();
  if (map.copies.raised_from != 0) {
    const std::size_t possible = std::min<std::size_t>(map.replicas(), count_members(map));
    const auto has_all_copies = [possible](const PartitionRecord& record) { return record.holders() >= possible; };
    if (std::ranges::all_of(map.partitions, has_all_copies)) change.end_raise();
  }
  if (map.copies.minimum == map.copies.wanted_minimum) return;
  const auto is_safe = [&](NodeId node) {
    const TrackedMember& member = context.members.of(node);
    return !is_down(map, node) && context.is_alive(node) && member.reported_at && !member.skips_syncs;
  };
  const auto has_enough = [&](const PartitionRecord& record) {
    return count_holders(record, is_safe) >= map.copies.wanted_minimum;
  };
  if (std::ranges::all_of(map.partitions, has_enough)) change.raise_minimum();
}

}  // namespace dht::cluster
