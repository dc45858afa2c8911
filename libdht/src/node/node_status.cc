// Node::Impl: the node's status.

#include <algorithm>
#include <utility>

#include "node/node_impl.h"

namespace dht {

bool Node::Impl::is_ready(const ClusterMap& map) const {
  const NodeRecord* self = map.find(id_);
  return has_cluster_ && self != nullptr && self->state == NodeState::active &&
         membership_->may_serve(parts_.scheduler->now());
}

NodeStatus Node::Impl::status() const {
  const MembershipView view = membership_->view();
  NodeStatus status;
  status.name = options_.name;
  status.id = id_;
  status.address = address_;
  if (!has_cluster_) {
    status.search = view.search;
    return status;
  }
  const SessionPtr session = current();
  status.map = session->map();
  status.serving = session->serving();
  const ClusterMap& map = *status.map;
  const Instant now = parts_.scheduler->now();
  const bool is_informed = membership_->may_serve(now);
  status.holds_lease = is_informed;
  status.has_leader = is_informed || leader_heard_.load() + std::chrono::milliseconds(map.settings.lease_ms) > now;
  status.clock_offset = std::chrono::milliseconds(parts_.scheduler->wall_ms()) -
                        std::chrono::milliseconds(membership_->cluster_time(now).now_ms);

  // The members have the order of the map's nodes.
  const auto member_of = [&](NodeId node) -> MemberStatus& {
    return status.members[static_cast<std::size_t>(map.find(node) - map.nodes.data())];
  };
  status.members.reserve(map.nodes.size());
  for (const NodeRecord& node : map.nodes) {
    MemberStatus& member = status.members.emplace_back();
    member.id = node.id;
    member.name = node.name;
    member.address = node.address;
    member.state = node.state;
    const auto seen = std::find_if(view.members.begin(), view.members.end(),
                                   [&](const MemberView& other) { return other.node == node.id; });
    if (seen == view.members.end()) {
      // This member joined after the leader's last view. The leader heard from it then, so count it as alive.
      member.lease = is_informed && node.state != NodeState::down;
      continue;
    }
    member.lease = is_informed && seen->alive;
    member.entries = seen->statistics.entries;
    member.bytes = seen->statistics.bytes;
  }
  // For this node itself, show the current numbers, not the numbers of its last report.
  if (map.find(id_) != nullptr) {
    const StorageStatistics own = session->statistics();
    member_of(id_).entries = own.entries;
    member_of(id_).bytes = own.bytes;
  }
  const auto lives = [](const MemberStatus& member) { return member.lease && member.state != NodeState::down; };
  const auto can_hold = static_cast<std::size_t>(
      std::count_if(status.members.begin(), status.members.end(),
                    [](const MemberStatus& member) { return member.state == NodeState::active && member.lease; }));
  const std::size_t wanted = std::min<std::size_t>(map.settings.replicas, std::max<std::size_t>(can_hold, 1));
  for (const PartitionRecord& partition : map.partitions) {
    MemberStatus& primary = member_of(partition.primary);
    ++primary.primary;
    std::size_t backups = 0;
    for (const NodeId id : partition.backups) {
      MemberStatus& backup = member_of(id);
      ++backup.backup;
      if (lives(backup)) ++backups;
    }
    const bool served = lives(primary);
    if (!served) ++status.unserved;
    if (served && backups == 0) ++primary.only_copy;
    const bool is_short = backups + 1 < wanted;
    if (served && is_short) ++status.under_replicated;
    if (served && !is_short && partition.learners.empty()) ++status.healthy;
    if (!partition.learners.empty()) ++status.moving;
  }
  status.ready = is_ready(map);
  status.other_cluster = view.other_cluster;
  for (const JoinLeaveView& operation : view.operations) {
    status.operations.push_back({.kind = operation.is_join ? "join" : "leave",
                                 .node = operation.name,
                                 .done = operation.done,
                                 .total = operation.total,
                                 .bytes_done = operation.bytes_done,
                                 .seconds = std::chrono::duration<double>(operation.age).count()});
  }
  return status;
}

}  // namespace dht
