// Node::Impl: the node's status.

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "map/node_roles.h"
#include "node/node_impl.h"

namespace dht {

namespace {

bool lacks_members(const ClusterMap& map) {
  return map.copies.minimum > 1 && cluster::count_members(map) < map.copies.minimum;
}

std::string describe_lack_of_members(const ClusterMap& map) {
  return fmt::format(
      "The cluster serves no key, because its minimum of {0} copies needs {0} running members, and it has {1}. "
      "Start or add members, or lower the minimum with 'dht set-copies'.",
      map.copies.minimum, cluster::count_members(map));
}

void add_own_damage(std::string damage, NodeStatus& status) {
  const auto is_own = [&](const CopyFault& fault) {
    return fault.kind == CopyFault::Kind::damaged && fault.node == status.id;
  };
  if (!damage.empty() && std::ranges::none_of(status.copy_faults, is_own))
    status.copy_faults.push_back({.node = status.id, .cause = std::move(damage)});
}

constexpr const char* kHasLeft =
    "This node has left its cluster, and refuses clients. Send requests to a member, or let this node join again "
    "('dht join'). To make it a new cluster instead, run 'dht recover --force' here.";
constexpr const char* kKeepsTable = " Only the routes under /db work, with a copy that the cluster does not see.";

}  // namespace

bool Node::Impl::is_ready(const ClusterMap& map) const {
  const NodeRecord* self = map.find(id_);
  return takes_clients() && !standing_.is_misplaced() && !is_excluded_ && !lacks_members(map) && self != nullptr &&
         self->state == NodeState::active && membership_->may_serve(parts_.scheduler->now());
}

void Node::Impl::set_copies(CopyCounts counts, StatusHandler handler) {
  if (!has_left() || takes_clients()) return membership_->set_copies(counts, std::move(handler));
  operations_.post(strand_, [handler = std::move(handler)](std::error_code) mutable {
    handler({Errc::no_cluster, kHasLeft});
  });
}

NodeStatus Node::Impl::status() const {
  const MembershipView view = membership_->view();
  NodeStatus status;
  status.name = options_.name;
  status.id = id_;
  status.address = address_;
  status.space = memory_.space();
  if (!has_cluster()) {
    status.search = view.search;
    return status;
  }
  const SessionPtr session = current();
  status.map = session->map();
  status.serving = session->table().serving();
  const ClusterMap& map = *status.map;
  const Instant now = parts_.scheduler->now();
  const bool is_informed = membership_->may_serve(now);
  status.holds_lease = is_informed;
  status.has_leader = is_informed || leader_heard_.load() + std::chrono::milliseconds(map.settings.lease_ms) > now;
  status.clock_offset = std::chrono::milliseconds(parts_.scheduler->wall_ms()) -
                        std::chrono::milliseconds(membership_->cluster_time(now).now_ms);

  // The members have the order of the map's nodes.
  const auto member_of = [&](NodeId node) -> MemberStatus& { return status.members[map.index_of(node)]; };
  status.members.reserve(map.nodes.size());
  for (const NodeRecord& node : map.nodes) {
    MemberStatus& member = status.members.emplace_back();
    member.id = node.id;
    member.name = node.name;
    member.address = node.address;
    member.zone = node.zone_name();
    member.state = node.state;
    member.lease = is_informed && node.state != NodeState::down;
  }
  for (const MemberView& member : view.members) {
    if (!member.alive && map.find(member.node) != nullptr) member_of(member.node).lease = false;
  }
  status.statistics = session->table().statistics();
  status.entries_elsewhere = view.entries_elsewhere;
  status.expiring_entries = session->table().expiring_entries();
  status.expiring_elsewhere = view.expiring_elsewhere;

  const auto lives = [](const MemberStatus& member) { return member.lease && member.state != NodeState::down; };
  const auto can_hold = static_cast<std::size_t>(
      std::count_if(status.members.begin(), status.members.end(),
                    [](const MemberStatus& member) { return member.state == NodeState::active && member.lease; }));
  const std::size_t wanted = std::min<std::size_t>(map.replicas(), std::max<std::size_t>(can_hold, 1));
  status.health.reserve(map.partitions.size());
  for (const PartitionRecord& partition : map.partitions) {
    MemberStatus& primary = member_of(partition.primary);
    ++primary.primary;
    std::size_t backups = 0;
    for (const NodeId id : partition.backups) {
      MemberStatus& backup = member_of(id);
      ++backup.backup;
      if (lives(backup)) ++backups;
    }
    const auto is_durable = [&](NodeId id) { return map.is_durable(id); };
    if (!is_durable(partition.primary) && std::ranges::none_of(partition.backups, is_durable)) ++status.no_durable_copy;
    const bool served = lives(primary) && backups + 1 >= map.copies.minimum;
    if (!served) ++status.unserved;
    if (!served && lives(primary)) ++status.below_minimum;
    if (lives(primary) && backups == 0) ++primary.only_copy;
    if (served && backups + 1 == map.copies.minimum) {
      ++primary.needed_for_minimum;
      for (const NodeId id : partition.backups)
        member_of(id).needed_for_minimum += lives(member_of(id)) ? 1U : 0U;
    }
    const bool lacks_copy = backups + 1 < wanted;
    if (served && lacks_copy) ++status.under_replicated;
    if (served && !lacks_copy && partition.learners.empty()) ++status.healthy;
    if (!partition.learners.empty()) ++status.moving;
    using enum PartitionHealth;
    status.health.push_back(!served ? unserved : lacks_copy ? under_replicated : healthy);
  }
  for (MemberStatus& member : status.members) {
    member.is_dispensable =
        member.state == NodeState::down && member.primary + member.backup == 0 && !map.is_voter(member.id);
  }
  status.ready = is_ready(map);
  status.other_cluster = view.other_cluster;
  if (is_informed) status.warnings = view.warnings;
  std::erase_if(status.warnings, [&map](const Warning& warning) {
    return warning.kind == Warning::Kind::forked_member && map.find(warning.node) == nullptr;
  });
  if (is_informed) status.copy_faults = view.copy_faults;
  add_own_damage(session->table().damage(), status);
  status.scrub = scrubber_.status();
  status.symptoms = view.symptoms;
  status.outage = view.outage;
  if (status.outage.empty() && is_informed && lacks_members(map)) status.outage = describe_lack_of_members(map);
  if (status.outage.empty() && map.find(id_) == nullptr)
    status.outage = "This node is no longer a member, and is completing its leave. Ask a member for the status.";
  if (has_left() && !takes_clients() && !view.is_misplaced)
    status.outage = std::string(kHasLeft) + (inspection_.keeps_table ? kKeepsTable : "");
  status.possible_loss = view.possible_loss;
  status.protocol_raise_in = view.protocol_raise_in;
  status.oldest_intent = session->oldest_intent();
  return status;
}

}  // namespace dht
