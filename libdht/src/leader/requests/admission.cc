#include "leader/requests/admission.h"

#include <algorithm>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include <dht/units.h>

#include "leader/refusal.h"
#include "leader/room/room.h"
#include "map/copy_rules.h"

namespace dht::cluster {

using wire::Answer;

namespace {

Answer refusal_of(const wire::SettingConflict& conflict, std::string_view node) {
  return refusal(Errc::incompatible, fmt::format("node {} has {}, but the cluster {}. {}", node, conflict.own,
                                                 conflict.of_cluster(), conflict.cure));
}

}  // namespace

std::optional<Answer> judge_call(const wire::Call& join, std::uint64_t wall_ms, const ClusterMap& map,
                                 std::uint64_t max_clock_skew_ms) {
  const NodeRecord& node = join.node;
  const bool has_address =
      !node.address.host.empty() && node.address.host.size() <= kMaxHostBytes && node.address.port != 0;
  if (!node.id || !is_valid_name(node.name) || !has_address) {
    return refusal(Errc::invalid_argument, "the join request lacks a valid node id, name or address");
  }
  if (const auto conflict = wire::find_conflict(join.requested, map.settings, map.copies)) {
    return refusal_of(*conflict, node.name);
  }
  if (join.protocol < map.least_protocol) {
    return refusal(Errc::incompatible,
                   fmt::format("node {} runs an older release, and the cluster uses protocol version {}. Upgrade the "
                               "node, and join again",
                               node.name, map.least_protocol));
  }
  if (join.skips_syncs && fixed_minimum(map) > 1) {
    return refusal(Errc::incompatible, fmt::format("node {} cannot join: {}. Start it without that option", node.name,
                                                   wire::kMinimumNeedsSyncs));
  }
  if (join.wall_ms > wall_ms && join.wall_ms - wall_ms > max_clock_skew_ms) {
    return refusal(Errc::incompatible,
                   fmt::format("the clock of node {} is {} seconds ahead of the cluster's clock, so its entries would "
                               "replace newer ones; set the clock and join again",
                               node.name, (join.wall_ms - wall_ms) / 1000));
  }
  return std::nullopt;
}

std::optional<Answer> judge_address(const NodeRecord& newcomer, NodeId found) {
  if (found == newcomer.id) return std::nullopt;
  const bool is_final = found || is_loopback_host(newcomer.address.host);
  const std::string reason = fmt::format(
      "the other nodes cannot connect to {} at {}, the address that it advertises: {}. Start {} with --advertise "
      "HOST:PORT, an address at which they reach it{}",
      newcomer.name, to_string(newcomer.address), found ? "another node is there" : "no dht node answers there",
      newcomer.name, is_final ? "" : ". If the address is right, check the network between the nodes");
  return is_final ? refusal(Errc::conflict, reason) : refusal_for_now(Errc::conflict, reason);
}

std::optional<Answer> judge_record(const NodeRecord& newcomer, const LeaderContext& context) {
  const ClusterMap& map = *context.map;
  if (const NodeRecord* same = map.find(newcomer.id)) {
    if (same->state == NodeState::leaving) {
      return refusal_for_now(Errc::conflict, fmt::format("{} is still leaving this cluster", same->name));
    }
    // An earlier join may have failed after the node was activated. Such a node can be removed and join again.
    const bool may_start_over = primaries_of(map, same->id) == 0 && map.leader != same->id;
    if (same->state == NodeState::joining || may_start_over) return std::nullopt;
    return member_already(*same);
  }
  const NodeRecord* holder = map.find_name(newcomer.name);
  if (holder != nullptr && context.is_alive(holder->id)) return name_taken(*holder, newcomer);
  return std::nullopt;
}

std::optional<Answer> judge_entries(const wire::Call& join, const LeaderContext& context) {
  const ClusterMap& map = *context.map;
  const std::uint64_t brought = footprint_bytes(join.report.statistics);
  // At best the node's entries replace all of the cluster's.
  std::uint64_t added = brought;
  for (const auto& [node, member] : context.members.all())
    added = saturating_sub(added, footprint_bytes(member.report.statistics));
  if (added == 0 || !has_limits(map, context.members)) return std::nullopt;
  const RoomSurvey survey(map, context.members);
  for (const NodeId node : answering_members(map, context)) {
    const std::uint64_t held =
        std::min<std::uint64_t>(context.members.of(node).report.copies.held, map.partitions.size());
    const std::uint64_t share = added / map.partitions.size() * held;
    const std::uint64_t room = survey.room(node, CopyPurpose::rescue);
    if (share <= room) continue;
    return refusal(
        Errc::out_of_memory,
        fmt::format("the cluster has no room for the {} of entries of {}, and nothing was copied: {} would get {}, and "
                    "can take {}. Add empty members, give that member more room or a lower --weight, or delete entries",
                    format_byte_size(brought), join.node.name, map.find(node)->name, format_byte_size(share),
                    format_byte_size(room)));
  }
  return std::nullopt;
}

std::optional<Answer> make_room(const NodeRecord& newcomer, const LeaderContext& context, MapChange& change) {
  const NodeRecord* found = change.map().find_name(newcomer.name);
  if (found == nullptr) return std::nullopt;
  const NodeRecord holder = *found;
  if (context.is_alive(holder.id)) return name_taken(holder, newcomer);
  if (is_removable(change.map(), holder.id)) {
    change.remove_node(holder.id);
  } else if (is_member(&holder)) {
    change.mark_down(holder.id);
  }
  return std::nullopt;
}

Answer name_taken(const NodeRecord& holder, const NodeRecord& newcomer) {
  if (holder.address != newcomer.address) {
    return refusal(Errc::conflict, fmt::format("a member named {} already runs at {}; choose another --name",
                                               holder.name, to_string(holder.address)));
  }
  return refusal_for_now(Errc::conflict,
                         fmt::format("a member named {} answered at {} a moment ago; if that was this node before its "
                                     "restart, the join succeeds when the former process counts as down",
                                     holder.name, to_string(holder.address)));
}

Answer member_already(const NodeRecord& node) {
  return refusal(Errc::conflict, fmt::format("{} is a member of this cluster already", node.name));
}

Answer closed_for_now() {
  return refusal_for_now(Errc::conflict, "the cluster's leader is itself joining or leaving a cluster; try again soon");
}

}  // namespace dht::cluster
