#include "map/map_change.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "map/copy_rules.h"
#include "map/node_roles.h"
#include "map/voters.h"
#include "model/hybrid_clock.h"

namespace dht::cluster {

namespace {

auto is_learner(NodeId node) {
  return [node](const LearnerRecord& learner) { return learner.node == node; };
}

}  // namespace

MapChange::MapChange(const ClusterMap& base) : base_(base), map_(base) { ++map_.revision; }

void MapChange::add_joining(NodeRecord node) {
  DHT_ASSERT(node.id);
  DHT_ASSERT(map_.find(node.id) == nullptr);
  const NodeRecord* namesake = map_.find_name(node.name);
  DHT_ASSERT(namesake == nullptr || namesake->state == NodeState::down);
  node.state = NodeState::joining;
  const std::size_t place = map_.index_of(node.id);
  map_.nodes.insert(place, std::move(node));
  changed_ = true;
}

void MapChange::remove_node(NodeId id) {
  DHT_ASSERT(map_.find(id) != nullptr && map_.leader != id);
  DHT_ASSERT(!map_.is_voter(id));
  DHT_ASSERT(!holds_or_learns_any_partition(map_, id));
  map_.nodes.erase(map_.index_of(id));
  changed_ = true;
}

void MapChange::activate(NodeId id) {
  NodeRecord& node = member(id);
  DHT_ASSERT(node.state == NodeState::joining);
  node.state = NodeState::active;
}

void MapChange::begin_leave(NodeId id) {
  NodeRecord& node = member(id);
  DHT_ASSERT(node.state == NodeState::active);
  node.state = NodeState::leaving;
}

void MapChange::cancel_leave(NodeId id) {
  NodeRecord& node = member(id);
  DHT_ASSERT(node.state == NodeState::leaving);
  node.state = NodeState::active;
}

void MapChange::mark_down(NodeId id) {
  NodeRecord& node = member(id);
  DHT_ASSERT(node.state == NodeState::active || node.state == NodeState::leaving);
  node.state = NodeState::down;
}

void MapChange::mark_active(NodeId id) {
  NodeRecord& node = member(id);
  DHT_ASSERT(node.state == NodeState::down);
  node.state = NodeState::active;
}

void MapChange::set_leader(NodeId id) {
  const NodeRecord& node = member(id);
  DHT_ASSERT(node.state == NodeState::active);
  DHT_ASSERT(map_.leader != id);
  if (map_.next_voters.empty() && !map_.is_voter(id)) {
    map_.next_voters = map_.voters;
    std::replace(map_.next_voters.begin(), map_.next_voters.end(), map_.leader, id);
  }
  DHT_ASSERT(may_lead(map_, id));
  map_.leader = id;
  ++map_.leader_term;
}

void MapChange::lead_anew() {
  DHT_ASSERT(member(map_.leader).state == NodeState::active);
  ++map_.leader_term;
}

void MapChange::begin_voter_change(std::vector<NodeId> next) {
  changed_ = true;
  DHT_ASSERT(map_.next_voters.empty() && !next.empty());
  map_.next_voters = std::move(next);
}

void MapChange::finish_voter_change() {
  changed_ = true;
  DHT_ASSERT(!map_.next_voters.empty());
  map_.voters = std::exchange(map_.next_voters, {});
}

void MapChange::rename(NodeId id, std::string name, Address address, std::string metadata) {
  NodeRecord& node = member(id);
  const NodeRecord* holder = map_.find_name(name);
  DHT_ASSERT(is_valid_name(name));
  DHT_ASSERT(name == node.name || holder == nullptr || holder->state == NodeState::down);
  node.name = std::move(name);
  node.address = std::move(address);
  node.metadata = std::move(metadata);
}

void MapChange::set_zone(NodeId id, std::string zone) { member(id).zone = std::move(zone); }

void MapChange::raise_protocol(std::uint16_t version) {
  DHT_ASSERT(version > map_.least_protocol);
  map_.least_protocol = version;
  changed_ = true;
}

void MapChange::set_copies(std::uint32_t replicas, std::uint32_t minimum) {
  CopySettings& copies = map_.copies;
  copies.former_minimums |= bit_of_count(copies.wanted_minimum);
  copies.minimum = std::min(copies.minimum, minimum);
  copies.wanted_minimum = minimum;
  copies.is_automatic = false;
  set_replicas(replicas);
}

void MapChange::set_replicas(std::uint32_t replicas) {
  CopySettings& copies = map_.copies;
  const std::uint32_t made = copies.raised_from != 0 ? copies.raised_from : map_.replicas();
  copies.raised_from = made < replicas ? made : 0;
  copies.former_replicas |= bit_of_count(map_.replicas());
  copies.replicas = replicas;
  if (replicas < kCopiesForMinimum) cluster::set_automatic_minimum(copies, 1);
  changed_ = true;
}

void MapChange::set_automatic_minimum(std::uint32_t minimum) {
  DHT_ASSERT(map_.copies.is_automatic);
  if (map_.copies.minimum == minimum) return;
  cluster::set_automatic_minimum(map_.copies, minimum);
  DHT_ASSERT(count_short_partitions(map_) == 0);
  changed_ = true;
}

void MapChange::raise_minimum() {
  map_.copies.minimum = map_.copies.wanted_minimum;
  DHT_ASSERT(std::ranges::none_of(map_.partitions, [this](const auto& record) { return map_.is_short(record); }));
  changed_ = true;
}

void MapChange::end_raise() {
  map_.copies.raised_from = 0;
  changed_ = true;
}

void MapChange::add_learner(PartitionId partition, NodeId node, bool has_old_copy) {
  PartitionRecord& record = partition_record(partition);
  DHT_ASSERT(state_of(node) == NodeState::active);
  DHT_ASSERT(!holds_or_learns(record, node));
  record.learners.push_back({node, map_.revision, has_old_copy});
}

void MapChange::remove_learner(PartitionId partition, NodeId node) {
  PartitionRecord& record = partition_record(partition);
  const auto erased = std::erase_if(record.learners, is_learner(node));
  DHT_ASSERT(erased == 1);
}

void MapChange::promote(PartitionId partition, NodeId node) {
  PartitionRecord& record = partition_record(partition);
  const auto erased = std::erase_if(record.learners, is_learner(node));
  DHT_ASSERT(erased == 1);
  record.backups.insert(std::upper_bound(record.backups.begin(), record.backups.end(), node), node);
  ++record.epoch;
}

void MapChange::remove_backup(PartitionId partition, NodeId node) {
  PartitionRecord& record = partition_record(partition);
  const auto erased = std::erase(record.backups, node);
  DHT_ASSERT(erased == 1);
  ++record.epoch;
}

void MapChange::hand_over(PartitionId partition, NodeId to, std::vector<NodeId> backups) {
  PartitionRecord& record = partition_record(partition);
  DHT_ASSERT(state_of(to) == NodeState::active || state_of(to) == NodeState::leaving);
  DHT_ASSERT(record.primary != to && holds_or_learns(record, to));
  take_over(record, to, std::move(backups));
}

void MapChange::fail_over(PartitionId partition, NodeId to, std::vector<NodeId> backups) {
  PartitionRecord& record = partition_record(partition);
  DHT_ASSERT(state_of(record.primary) == NodeState::down);
  DHT_ASSERT(record.has_backup(to));
  take_over(record, to, std::move(backups));
}

void MapChange::reopen_primary(PartitionId partition) {
  PartitionRecord& record = partition_record(partition);
  take_over(record, record.primary, record.backups);
}

void MapChange::accept_suspect(PartitionId partition, NodeId holder, Version floor) {
  PartitionRecord& record = partition_record(partition);
  DHT_ASSERT(state_of(holder) != NodeState::down && floor >= record.floor);
  take_over(record, holder, {});
  record.floor = floor;
}

void MapChange::take_over(PartitionRecord& record, NodeId primary, std::vector<NodeId> backups) {
  DHT_ASSERT(std::find(backups.begin(), backups.end(), primary) == backups.end());
  record.primary = primary;
  std::sort(backups.begin(), backups.end());
  record.backups = std::move(backups);
  record.learners.clear();
  record.primary_term = ++record.epoch;
}

void MapChange::begin_empty(PartitionId partition, NodeId to, Version floor) {
  reopen_from_copy(partition, to, floor);
  PartitionRecord& record = partition_record(partition);
  record.empty_from = record.epoch;
}

void MapChange::reopen_from_copy(PartitionId partition, NodeId to, Version floor) {
  PartitionRecord& record = partition_record(partition);
  DHT_ASSERT(state_of(to) == NodeState::active && !holds_or_learns(record, to));
  DHT_ASSERT(state_of(record.primary) == NodeState::down && record.backups.empty() && record.learners.empty());
  take_over(record, to, {});
  DHT_ASSERT(floor >= record.floor);
  record.floor = floor;
}

ClusterMap MapChange::finish() && {
  DHT_ASSERT(!violation(map_, &base_));
  return std::move(map_);
}

/// Returns the record of a member, for an operation that changes it.
NodeRecord& MapChange::member(NodeId id) {
  changed_ = true;
  DHT_ASSERT(map_.find(id) != nullptr);
  return map_.nodes.edit(map_.index_of(id));
}

NodeState MapChange::state_of(NodeId id) const {
  const NodeRecord* node = map_.find(id);
  DHT_ASSERT(node != nullptr);
  return node->state;
}

/// Returns the record of a partition, for an operation that changes it.
PartitionRecord& MapChange::partition_record(PartitionId partition) {
  changed_ = true;
  DHT_ASSERT(partition < map_.partitions.size());
  return map_.partitions.edit(partition);
}

/// A forced recovery adds this number to the revision and to all epochs. Missing members may have newer maps than the
/// survivor, and may have stored data under the revisions and epochs of those maps. So the recovered cluster must not
/// use these numbers again.
constexpr std::uint64_t kUnknownChanges = 1'000'000;

ClusterMap recover_cluster(const ClusterMap& base, ClusterId cluster, NodeId survivor, std::uint64_t wall_ms) {
  DHT_ASSERT(base.find(survivor) != nullptr && base.find(survivor)->state != NodeState::joining);
  ClusterMap map = base;
  map.former.push_back(std::exchange(map.cluster, cluster));
  map.revision += kUnknownChanges;
  ++map.leader_term;
  map.leader = survivor;
  map.voters = {survivor};
  map.next_voters.clear();
  set_automatic_minimum(map.copies, 1);  // only the survivor is known to run
  map.nodes = {};
  for (NodeRecord node : base.nodes) {
    if (node.state == NodeState::joining) continue;
    node.state = node.id == survivor ? NodeState::active : NodeState::down;
    map.nodes.push_back(std::move(node));
  }
  for (PartitionId p = 0; p < map.partitions.size(); ++p) {
    PartitionRecord& record = map.partitions.edit(p);
    record.learners.clear();
    record.floor = floor_above(record, wall_ms);
    record.primary_term = record.epoch += kUnknownChanges;
  }
  DHT_ASSERT(!violation(map));
  return map;
}

bool is_as_begun(const PartitionRecord& record) noexcept {
  return (record.epoch - record.empty_from) % kUnknownChanges == 0;
}

bool is_recovered_after(const PartitionRecord& recovered, const PartitionRecord& known) noexcept {
  return recovered.primary_term % kUnknownChanges > known.epoch % kUnknownChanges;
}

Version floor_above(const PartitionRecord& lost, std::uint64_t wall_ms) {
  constexpr std::uint64_t kMinuteMs = 60'000;
  const Version above =
      std::max(lost.floor, base::HybridClock::version_at(wall_ms)) + base::HybridClock::version_at(kMinuteMs);
  return std::min(above, base::HybridClock::kLimit - 1);
}

}  // namespace dht::cluster
