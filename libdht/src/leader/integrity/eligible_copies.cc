#include "leader/integrity/eligible_copies.h"

#include <algorithm>
#include <map>
#include <utility>

#include "leader/moves/absence.h"
#include "leader/moves/move_inputs.h"

namespace dht::cluster {
namespace {

using wire::EligibleCopies;

/// Ids are random, so their sum tells sets of members apart.
std::uint64_t digest_of_members(const ClusterMap& map) {
  std::uint64_t digest = map.cluster.value;
  for (const NodeRecord& node : map.nodes)
    digest += node.state == NodeState::joining ? 0 : node.id.value;
  return digest;
}

const EligibleCopies* find_eligible(const std::vector<EligibleCopies>& known, PartitionId partition, Epoch epoch) {
  const auto found = std::ranges::lower_bound(known, partition, {}, &EligibleCopies::partition);
  return found != known.end() && found->partition == partition && found->epoch == epoch ? &*found : nullptr;
}

/// Null unless exactly one node of the map is down, and none is joining.
const NodeRecord* only_missing_member(const ClusterMap& map) {
  if (count_members(map) + 1 != map.nodes.size()) return nullptr;
  const auto found = std::ranges::find(map.nodes, NodeState::down, &NodeRecord::state);
  return found != map.nodes.end() ? &*found : nullptr;
}

/// The eligible members whose copy is sound, and at least as new as all other old copies.
std::vector<NodeId> with_best_copy(const EligibleCopies& eligible, const LeaderContext& context) {
  const auto newest = context.members.newest_old_copy(eligible.partition, *context.map);
  if (!newest) return {};
  std::vector<NodeId> nodes = eligible.nodes;
  std::erase_if(nodes, [&](NodeId node) {
    const RetainedCopy* const copy = context.members.of(node).find_old_copy(eligible.partition);
    return copy == nullptr || copy->at != newest->at || !copy->is_sound;
  });
  return nodes;
}

}  // namespace

bool follow_eligible_copies(const ClusterMap& before, const ClusterMap& map, std::vector<EligibleCopies>& known) {
  if (map.copies.minimum == 1) return !std::exchange(known, {}).empty();
  // A map that begins a leader term changes no holders.
  const bool is_next_change = map.revision - before.revision <= 1 + map.leader_term - before.leader_term;
  const std::uint64_t members_digest = digest_of_members(before);
  std::map<PartitionId, EligibleCopies> next;
  for (const EligibleCopies& eligible : known) {
    // After a restart, what is known may be ahead of the stored map.
    if (eligible.partition < map.partitions.size() && eligible.epoch >= map.partitions[eligible.partition].epoch)
      next.emplace_hint(next.end(), eligible.partition, eligible);
  }
  for (const std::size_t index : map.partitions.differing_indices(before.partitions)) {
    const auto p = static_cast<PartitionId>(index);
    const PartitionRecord& was = before.partitions[p];
    const PartitionRecord& record = map.partitions[p];
    // In a gap, other holders may have come, acknowledged writes, and gone.
    const bool has_gap = !is_next_change && record.epoch > was.epoch + 1;
    if (!record.backups.empty() || has_gap || record.floor != was.floor) continue;
    if (!was.backups.empty()) {
      next[p] = {p, record.epoch, members_digest, everybody({was.primary, was.backups})};
      std::erase(next[p].nodes, record.primary);
    } else if (const auto* eligible = find_eligible(known, p, was.epoch); eligible && was.primary == record.primary) {
      next[p] = {p, record.epoch, eligible->members_digest, eligible->nodes};
    }
  }
  std::vector<EligibleCopies> updated;
  updated.reserve(next.size());
  for (auto& [partition, eligible] : next)
    updated.push_back(std::move(eligible));
  return std::exchange(known, updated) != updated;
}

std::vector<NodeId> find_eligible_members(PartitionId partition, const LeaderContext& context, const ClusterMap& map) {
  if (map.copies.minimum == 1) return {};
  const PartitionRecord& record = map.partitions[partition];
  // A short partition takes the entries of a joining node, so a new member is a doubt. A successor of the primary is
  // none, because it has joined while the primary was down.
  if (std::ranges::contains(map.nodes, NodeState::joining, &NodeRecord::state)) return {};
  const std::uint64_t digest = digest_of_members(map);
  const std::uint64_t digest_without_successor = digest - map.find_name(name_in(map, record.primary))->id.value;
  for (const auto& [witness, member] : context.members.all()) {
    const EligibleCopies* const eligible = find_eligible(member.eligible_copies, partition, record.epoch);
    if (eligible == nullptr ||
        (eligible->members_digest != digest && eligible->members_digest != digest_without_successor))
      continue;
    std::vector<NodeId> nodes = with_best_copy(*eligible, context);
    std::erase_if(nodes, [&map](NodeId node) { return !is_active(map, node); });
    return nodes;
  }
  return {};
}

void EligibleTakeover::take_over(const LeaderContext& context, const std::set<NodeId>& unfit, Duration patience,
                                 MapChange& change) {
  const ClusterMap& map = *context.map;
  const NodeRecord* const missing = map.copies.minimum > 1 ? only_missing_member(map) : nullptr;
  const NodeId id = missing != nullptr ? missing->id : NodeId{};
  if (std::exchange(missing_, id) != id) missing_since_ = map.revision;
  awaits_reports_ = false;
  if (missing == nullptr || !is_down(change.map(), id) || !holds_any_partition(map, id)) return;
  awaits_reports_ = std::ranges::any_of(context.members.all(), [&](const auto& item) {
    return item.first != id && !item.second.has_reported_since(missing_since_);
  });
  if (awaits_reports_) return;
  const bool may_return = map.is_durable(id) && !is_overdue(id, map, context.members, context.now, patience);
  const auto is_worse = [&](NodeId node) { return context.members.is_worse(node, id); };
  for (PartitionId p = 0; p < map.partitions.size(); ++p) {
    const PartitionRecord& record = change.map().partitions[p];
    if (record.primary != id || !record.backups.empty() || !record.learners.empty()) continue;
    std::vector<NodeId> nodes = find_eligible_members(p, context, change.map());
    std::erase_if(nodes, [&unfit](NodeId node) { return unfit.contains(node); });
    if (may_return || !std::ranges::all_of(nodes, is_worse)) std::erase_if(nodes, is_worse);
    if (!nodes.empty()) change.reopen_from_copy(p, nodes[p % nodes.size()], record.floor);
  }
}

}  // namespace dht::cluster
