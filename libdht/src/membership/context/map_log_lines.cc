#include "membership/context/map_log_lines.h"

#include <algorithm>

#include <fmt/format.h>

#include "map/copy_rules.h"
#include "map/map_difference.h"
#include "map/node_roles.h"

namespace dht::cluster {
namespace {

/// Describes what happens to the partitions of a primary that is down.
std::string fate_of_partitions(NodeId primary, const ClusterMap& map) {
  const std::uint64_t all = primaries_of(map, primary);
  if (all == 0) return "it was the primary of no partition";
  const auto alone = static_cast<std::uint64_t>(
      std::count_if(map.partitions.begin(), map.partitions.end(), [primary](const PartitionRecord& partition) {
        return partition.primary == primary && partition.backups.empty();
      }));
  const char* const until = map.copies.minimum > 1 ? "it answers again, or an old copy takes over" : "it answers again";
  if (alone == all) return fmt::format("its {} partitions are not served until {}", all, until);
  std::string fate = fmt::format("backups take over {} partitions", all - alone);
  if (alone > 0) fate += fmt::format("; {} more have no backup, and are not served until {}", alone, until);
  return fate;
}

/// Returns what has happened to `node`. The line is empty if nothing has happened.
MapLogLine event_of(const NodeRecord& node, const NodeRecord* before, const ClusterMap& after) {
  const bool was_down = before != nullptr && before->state == NodeState::down;
  if (node.state == NodeState::down) {
    if (was_down) return {};
    return {LogLevel::warning, fmt::format("{} at {} is down: {}", node.name, to_string(node.address),
                                           fate_of_partitions(node.id, after))};
  }
  if (!is_member(&node) || is_member(before)) return {};
  return {.line = fmt::format("{} at {} {}: {} members", node.name, to_string(node.address),
                              was_down ? "is back" : "has joined", count_members(after))};
}

std::string describe_copies(const ClusterMap& map) {
  const CopySettings& copies = map.copies;
  std::string line = fmt::format("the cluster keeps {} copies of each entry, with {} minimum of {}", map.replicas(),
                                 copies.is_automatic ? "an automatic" : "a", copies.minimum);
  if (copies.wanted_minimum == copies.minimum) return line;
  return fmt::format("{}, which becomes {} when the copies are made", line, copies.wanted_minimum);
}

void add_shortage(const ClusterMap& before, const ClusterMap& after, std::vector<MapLogLine>& events) {
  const auto short_now = count_short_partitions(after);
  if ((short_now == 0) == (count_short_partitions(before) == 0)) return;
  if (short_now == 0) return events.push_back({.line = "all partitions have the minimum of copies again"});
  events.push_back(
      {LogLevel::warning,
       fmt::format("partitions have fewer copies than the minimum of {}, and are not served until another member has "
                   "a copy. The status tells how many",
                   after.copies.minimum)});
}

}  // namespace

std::vector<MapLogLine> describe_changes(const ClusterMap& before, const ClusterMap& after, NodeId self) {
  std::vector<MapLogLine> events;
  for (const ChangedNode& node : changed_nodes(before, after)) {
    if (node.after != nullptr) {
      MapLogLine of_node = event_of(*node.after, node.before, after);
      if (!of_node.line.empty() && node.after->id != self) events.push_back(std::move(of_node));
    } else if (node.before->state != NodeState::joining && node.before->id != self) {
      const char* const event = node.before->state == NodeState::down ? "was down, and is removed" : "has left";
      events.push_back({.line = fmt::format("{} {}: {} members", node.before->name, event, count_members(after))});
    }
  }
  if (after.leader != before.leader)
    events.push_back({.line = fmt::format("{} leads the cluster", after.find(after.leader)->name)});
  if (after.least_protocol > before.least_protocol && after.has_cross_partition_transactions()) {
    events.push_back(
        {.line = fmt::format("the cluster uses protocol version {} from now on: no member can go back to "
                             "release {}",
                             after.least_protocol, after.least_protocol > kTransactionsProtocol ? "0.8.0" : "0.7.0")});
  }
  if (after.copies != before.copies && describe_copies(after) != describe_copies(before))
    events.push_back({.line = describe_copies(after)});
  if (after.copies.minimum > 1 || before.copies.minimum > 1) add_shortage(before, after, events);
  if (after.partitions == before.partitions) return events;
  const bool was_moving = has_learners(before);
  const bool is_moving = has_learners(after);
  if (is_moving && !was_moving) events.push_back({.line = "partitions begin to move"});
  if (was_moving && !is_moving) {
    events.push_back({.line = fmt::format("partitions have moved: this node is primary for {} of {}",
                                          primaries_of(after, self), after.partitions.size())});
  }
  return events;
}

}  // namespace dht::cluster
