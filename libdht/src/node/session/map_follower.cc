#include "node/session/map_follower.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/assert.h"
#include "map/map_change.h"
#include "map/map_difference.h"
#include "map/node_roles.h"

namespace dht::node {

using cluster::is_active;
using cluster::is_down;

namespace {

bool has_joining(const ClusterMap& map) {
  return std::any_of(map.nodes.begin(), map.nodes.end(),
                     [](const NodeRecord& node) { return node.state == NodeState::joining; });
}

bool begins_empty(const PartitionRecord& record, NodeId id) {
  return record.primary == id && cluster::is_as_begun(record);
}

/// For each partition: true if its record, one of its holders, or this node itself has changed.
std::vector<bool> concerned_partitions(const ClusterMap& before, const ClusterMap& map, NodeId self) {
  std::vector<NodeId> changed;
  for (const cluster::ChangedNode& node : cluster::changed_nodes(before, map)) {
    if (node.before != nullptr) changed.push_back(node.before->id);
  }
  const auto has_changed = [&](NodeId node) { return std::ranges::binary_search(changed, node); };
  const bool concerns_all =
      has_changed(self) || before.find(self) == nullptr || before.copies.minimum != map.copies.minimum;
  std::vector<bool> concerned(map.partitions.size(), concerns_all);
  for (const std::size_t p : map.partitions.differing_indices(before.partitions))
    concerned[p] = true;
  // Skip nodes that were joining. They had no roles, so the loop above has marked each partition that they hold now.
  std::erase_if(changed, [&](NodeId node) { return !cluster::has_joined(before, node); });
  for (std::size_t p = 0; !changed.empty() && p < concerned.size(); ++p) {
    const PartitionRecord& record = map.partitions[p];
    if (has_changed(record.primary) || std::ranges::any_of(record.backups, has_changed)) concerned[p] = true;
  }
  return concerned;
}

}  // namespace

void MapFollower::begin_empty_table() {
  const ClusterMapPtr map = table_.map();
  for (PartitionId partition = 0; partition < table_.size(); ++partition) {
    const PartitionRecord& record = map->partitions[partition];
    if (!record.is_held_by(table_.self())) continue;
    table_.step(partition, [&](PartitionSlot& slot, ReplicaActions& effects) {
      slot.replica = table_.make_replica(partition);
      record.primary == table_.self() ? slot.replica->serve(record, effects)
                                      : slot.replica->begin_empty_backup(record, effects);
      if (record.primary_term == 1) slot.replica->records().begin_history();
    });
  }
}

void MapFollower::restore() {
  parts_.retained.note_absence();
  for (const StoredPartitionId& stored : parts_.storage.stored()) {
    if (stored.cluster) restore_partition(stored);
  }
  const ClusterMapPtr map = table_.map();
  for (PartitionId partition = 0; partition < table_.size(); ++partition)
    adopt_slot(partition, *map, true, false);
}

/// Keeps the stored copy if it is usable. Drops it if it is incomplete or from another cluster.
void MapFollower::restore_partition(const StoredPartitionId& stored) {
  if (stored.cluster == table_.id() && stored.partition < table_.size()) {
    auto replica = table_.make_replica(stored.partition);
    parts_.suspects.mark(*replica);
    const auto install = [&replica](PartitionSlot& slot) { slot.replica = std::move(replica); };
    if (replica->usable_at()) return table_.with_slot(stored.partition, install);
  }
  parts_.drops.announce(stored.cluster, stored.partition);
  parts_.drops.drop(stored.cluster, stored.partition);
}

void MapFollower::adopt(const ClusterMapPtr& map) {
  const ClusterMapPtr before = table_.map();
  DHT_ASSERT(map->table() == table_.id());
  if (map->revision <= before->revision) return;
  table_.set_map(map);
  parts_.retained.note_map(*before, *map);
  if (is_down(*map, table_.self())) parts_.retained.note_absence();
  parts_.copies.on_new_map();
  parts_.forwarder.note_changed_members(*before, *map);
  const bool nobody_joins = !has_joining(*map);
  const std::vector<bool> has_news = concerned_partitions(*before, *map, table_.self());
  for (PartitionId partition = 0; partition < table_.size(); ++partition) {
    if (has_news[partition] || !adopt_unchanged(partition, map->revision, nobody_joins))
      adopt_slot(partition, *map, has_news[partition], nobody_joins);
  }
  log_lost_changes();
  if (parts_.copies.has_requests()) parts_.host.wake_copies();  // the map may have ended other copies
  parts_.forwarder.follow_primaries(*map);
  // This node was down and is back. Report immediately which copies it has, because the leader waits for this.
  if (is_down(*before, table_.self()) && !is_down(*map, table_.self()))
    parts_.membership.report_within(Duration::zero());
}

bool MapFollower::adopt_unchanged(PartitionId partition, Revision revision, bool nobody_joins) {
  return table_.with_slot(partition, [&](PartitionSlot& slot) {
    if (!slot.parked.empty()) return false;
    if (slot.has_role(replica::Role::learner)) return false;
    if (slot.replica && nobody_joins) slot.replica->forget_merges(revision);
    slot.revision = revision;
    return true;
  });
}

void MapFollower::adopt_slot(PartitionId partition, const ClusterMap& map, bool is_news, bool nobody_joins) {
  const PartitionRecord& record = map.partitions[partition];
  ReplicaActions effects;
  Parked parked;
  std::unique_ptr<Replica> dropped;
  bool is_kept_in_vain = false;
  table_.with_slot(partition, [&](PartitionSlot& slot) {
    slot.revision = map.revision;
    // Always check a learner, even if its record is unchanged: this node may have missed the maps that added and then
    // removed the learner.
    if (is_news || slot.has_role(replica::Role::learner)) {
      slot.primary = is_down(map, record.primary) ? NodeId{} : record.primary;
      slot.primary_bit = table_.member_bits().primary_of(partition, map);
      slot.followers = table_.member_bits().followers_of(partition, map);
      is_kept_in_vain = slot.kept && (is_active(map, table_.self()) || begins_empty(record, table_.self()));
      dropped = follow_record(partition, slot, map, effects);
    }
    if (slot.replica && nobody_joins) slot.replica->forget_merges(map.revision);
    table_.before_unlock(slot, effects);
    if (!table_.is_paused()) parked = std::exchange(slot.parked, {});
  });
  if (effects.has_dropped_backup_ahead) ++dropped_backups_ahead_;
  // Drop the kept copy if this node stays a member, or if the partition begins again without entries.
  if (is_kept_in_vain) parts_.retained.drop_kept(partition);
  if (dropped && dropped->is_idle() && !table_.is_durable() && parts_.copies.load_to_yield_to() > 0) {
    parts_.drops.close_quietly(table_.id(), partition, std::move(*dropped).release());
  } else {
    table_.close_and_drop(partition, std::move(dropped));
  }
  table_.after_unlock(partition, effects);
  table_.rerun(std::move(parked));
}

std::unique_ptr<Replica> MapFollower::follow_record(PartitionId partition, PartitionSlot& slot, const ClusterMap& map,
                                                    ReplicaActions& effects) {
  const PartitionRecord& record = map.partitions[partition];
  const bool learns = slot.has_role(replica::Role::learner);
  // A newer map added this learner; ignore older maps.
  if (learns && slot.replica->since() > map.revision) return nullptr;
  if (slot.replica && slot.replica->primary_term() > record.primary_term) return nullptr;
  if (record.primary == table_.self()) return lead(partition, slot, map, effects);
  if (record.has_backup(table_.self())) {
    if (slot.replica) slot.replica->back_up(record, is_down(map, record.primary), effects);
    // After a forced recovery, log nothing: the recovered map may be old and name this node as a backup. The primary
    // then has this node removed.
    if (!slot.replica && map.former.empty()) log_missing_copy(partition, "a backup");
    return nullptr;
  }
  if (!slot.replica) return nullptr;
  if (learns && record.has_learner(table_.self())) return nullptr;  // the learner waits for its stream
  const NodeRecord* self = map.find(table_.self());
  const bool takes_along = self == nullptr || (self->state == NodeState::leaving && !map.is_short(record));
  const bool keep = slot.has_role(replica::Role::primary) && takes_along;
  if (keep && !(slot.as_primary()->is_drained() && slot.replica->is_idle())) {
    // There was no hand-over, because the partition's loss was accepted. Drain the replica now, and keep its entries
    // later.
    slot.as_primary()->stop_alone(effects);
  } else if (keep) {
    RetainedCopies::keep(slot);
  } else if (!parts_.retained.retain(*slot.replica, map, effects)) {
    slot.replica->depose(effects);
    return table_.give_up(partition, slot);
  }
  return nullptr;
}

std::unique_ptr<Replica> MapFollower::lead(PartitionId partition, PartitionSlot& slot, const ClusterMap& map,
                                           ReplicaActions& effects) {
  const PartitionRecord& record = map.partitions[partition];
  const bool has_begun = slot.replica && slot.replica->primary_term() >= record.empty_from;
  // An empty copy in doubt takes the place of a lost one. The comparison then finds the other copies.
  const bool may_be_lost = parts_.suspects.may_lack_copies();
  if ((begins_empty(record, table_.self()) && !has_begun) || (!slot.replica && may_be_lost)) {
    // The partition's loss was accepted. Old data on this node must be dropped first.
    std::unique_ptr<Replica> dropped = slot.replica ? table_.give_up(partition, slot) : nullptr;
    if (slot.kept || table_.is_dropping(partition)) {
      to_begin_empty_.insert(partition);
    } else {
      slot.replica = table_.make_replica(partition);
      if (may_be_lost) {
        parts_.suspects.mark(*slot.replica);
        slot.replica->raise_clock(record.floor);  // only a later floor accepts the loss
      }
      slot.replica->serve(record, effects);
    }
    return dropped;
  }
  if (!slot.replica) {
    log_missing_copy(partition, "primary");
    return nullptr;
  }
  slot.replica->set_min_copies(map.copies.minimum);
  const bool is_behind = slot.replica->primary_term() < record.primary_term;
  if (is_behind) {
    slot.replica->serve(record, effects, table_.journal_time(map.revision, table_.now()));
  } else if (slot.replica->role() != replica::Role::primary) {
    slot.replica->restart_stopped(record, effects);
  } else {
    slot.as_primary()->configure(record, effects);
  }
  for (const NodeId backup : record.backups) {
    is_down(map, backup) ? slot.as_primary()->on_backup_down(backup, map.is_durable(backup), effects)
                         : slot.as_primary()->followers().on_backup_up(backup, effects);
  }
  return nullptr;
}

void MapFollower::log_missing_copy(PartitionId partition, std::string_view role) const {
  if (!table_.holds_lease(table_.now())) return;
  parts_.log(LogLevel::error,
             fmt::format("partition {}: the map names this node {}, but it has no copy; the partition is not "
                         "served here",
                         partition, role));
}

/// With syncs, a change that this node has lost was never acknowledged.
void MapFollower::log_lost_changes() {
  const std::size_t partitions = std::exchange(dropped_backups_ahead_, 0);
  if (partitions == 0 || parts_.storage.syncs_answers()) return;
  parts_.log(LogLevel::error,
             fmt::format("acknowledged writes of {} partitions are lost: this node had not synced "
                         "them before its restart (--sync none), and the leader has removed the backup that had them",
                         partitions));
}

void MapFollower::retry_beginnings() {
  const ClusterMapPtr map = table_.map();
  for (const PartitionId partition : std::exchange(to_begin_empty_, {}))
    adopt_slot(partition, *map, true, !has_joining(*map));
}

}  // namespace dht::node
