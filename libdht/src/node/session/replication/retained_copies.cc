#include "node/session/replication/retained_copies.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "map/copy_rules.h"
#include "map/node_roles.h"

namespace dht::node {
namespace {

/// Old copies are dropped when all partitions have had all their copies for this long.
constexpr Duration kUntilUseless = std::chrono::seconds(5);
/// If copies are missing and nothing has moved for this long, they may wait for the room that old copies take.
constexpr Duration kUntilInTheWay = std::chrono::seconds(15);

bool is_unused(const PartitionSlot& slot, const ClusterMap& map, PartitionId partition, NodeId self) {
  if (!slot.has_role(replica::Role::learner) || !slot.replica->usable_at()) return false;
  if (slot.replica->since() > map.revision) return false;  // a newer map has made this copy a learner
  const PartitionRecord& record = map.partitions[partition];
  return !record.has_learner(self) && !record.is_held_by(self);
}

}  // namespace

void RetainedCopies::note_absence() {
  may_have_old_copies_ = keeps_what_it_loses_ = true;
  back_since_.reset();
}

void RetainedCopies::expect_stop(bool expected) {
  is_about_to_stop_ = expected;
  may_have_old_copies_ = true;
  back_since_.reset();
}

bool RetainedCopies::retain(Replica& replica, const ClusterMap& map, ReplicaActions& effects) {
  const PartitionRecord& record = map.partitions[replica.partition()];
  const bool has_primary = !cluster::is_down(map, record.primary);
  const bool is_old = may_have_old_copies_ && replica.role() == replica::Role::learner;
  const bool is_wanted = is_old || is_about_to_stop_ || keeps_what_it_loses_ || !has_primary;
  // Also in memory, and after the minimum was lowered: a force-removal may reopen the partition from this copy.
  const bool may_be_last = !has_primary && cluster::has_had_minimum(map);
  const bool is_kept = may_be_last || cluster::must_keep_copy(map, replica.partition(), table_.self()) ||
                       (is_wanted && table_.is_durable()) || replica.is_suspect() || table_.is_damaged();
  if (!is_kept || !replica.usable_at()) return false;
  replica.keep_without_role(effects);
  may_have_old_copies_ = true;
  return true;
}

bool RetainedCopies::is_old_copy(const PartitionSlot& slot, const ClusterMap& map, PartitionId partition) const {
  return may_have_old_copies_ && is_unused(slot, map, partition, table_.self());
}

/// While the leader carries out a plan, some partition is always moving. So no copy is dropped before the plan ends.
void RetainedCopies::drop_old_copies(Instant now) {
  if (!may_have_old_copies_ || is_about_to_stop_ || !table_.holds_lease(now) || table_.is_damaged()) {
    settled_since_ = quiet_since_ = std::nullopt;
    return;
  }
  const ClusterMapPtr map = table_.map();
  if (!back_since_) back_since_ = now;
  // For two leases after its return, this node keeps the copies that the map takes away: the reason may be its absence.
  if (now - *back_since_ > 2 * std::chrono::milliseconds(map->settings.lease_ms)) keeps_what_it_loses_ = false;
  const auto members = static_cast<std::size_t>(std::count_if(
      map->nodes.begin(), map->nodes.end(), [](const NodeRecord& node) { return node.state == NodeState::active; }));
  const std::size_t copies = std::clamp<std::size_t>(members, map->copies.minimum, map->replicas());
  const auto stays = [&map](NodeId id) { return cluster::is_active(*map, id); };
  const auto is_settled = [&](const PartitionRecord& record) {
    const auto backups = std::count_if(record.backups.begin(), record.backups.end(), stays);
    return record.learners.empty() && stays(record.primary) && static_cast<std::size_t>(backups) + 1 >= copies;
  };
  const auto has_lasted = [&](const auto& holds, std::optional<Instant>& since, Duration time) {
    since = std::ranges::all_of(map->partitions, holds) ? std::optional(since.value_or(now)) : std::nullopt;
    return since && now - *since >= time;
  };
  const auto is_quiet = [](const PartitionRecord& record) { return record.learners.empty(); };
  const bool are_all_useless = has_lasted(is_settled, settled_since_, kUntilUseless);
  if (!are_all_useless && !has_lasted(is_quiet, quiet_since_, kUntilInTheWay)) return;
  may_have_old_copies_ = !are_all_useless || keeps_what_it_loses_;
  settled_since_ = quiet_since_ = std::nullopt;
  for (PartitionId partition = 0; partition < table_.size(); ++partition) {
    if (!is_settled(map->partitions[partition])) continue;
    table_.close_and_drop(partition, table_.with_slot(partition, [&](PartitionSlot& slot) {
      return is_unused(slot, *map, partition, table_.self()) ? table_.give_up(partition, slot) : nullptr;
    }));
  }
}

void RetainedCopies::keep(PartitionSlot& slot) {
  slot.kept_clock = slot.replica->last_version();
  slot.kept = std::move(*slot.replica).release();
  slot.replica.reset();
}

void RetainedCopies::drop_kept(PartitionId partition) {
  std::unique_ptr<PartitionStorage> closing = table_.with_slot(partition, [&](PartitionSlot& slot) {
    if (slot.kept) drops_.announce(table_.id(), partition);
    return std::move(slot.kept);
  });
  if (!closing) return;
  closing.reset();
  drops_.drop(table_.id(), partition);
}

void RetainedCopies::drop_followers() {
  for (PartitionId partition = 0; partition < table_.size(); ++partition) {
    table_.close_and_drop(partition, table_.with_slot(partition, [&](PartitionSlot& slot) {
      return slot.replica && !slot.has_role(replica::Role::primary) ? table_.give_up(partition, slot) : nullptr;
    }));
  }
}

void RetainedCopies::drop_all_kept() {
  for (PartitionId partition = 0; partition < table_.size(); ++partition)
    drop_kept(partition);
}

void RetainedCopies::note_map(const ClusterMap& before, const ClusterMap& map) {
  const NodeId self = table_.self();
  if (cluster::is_active(map, self)) {
    has_seen_loss_ = false;  // an active member has no kept copies
    return;
  }
  // Each accepted loss raises a floor, so it shows even if this node has missed maps.
  has_seen_loss_ |= map.cluster != before.cluster;
  for (const std::size_t p : map.partitions.differing_indices(before.partitions))
    has_seen_loss_ |= map.partitions[p].floor != before.partitions[p].floor;
  if (map.find(self) != nullptr || before.find(self) == nullptr) return;
  // The leader also confirms the leave of a node that was force-removed meanwhile.
  is_removed_early_ = cluster::is_down(before, self);
  table_.for_each_slot([this](PartitionId, const PartitionSlot& slot) {
    if (slot.has_role(replica::Role::primary) && !slot.as_primary()->is_drained()) is_removed_early_ = true;
  });
}

bool RetainedCopies::is_force_removed() const {
  return table_.map()->find(table_.self()) != nullptr || is_removed_early_;
}

bool RetainedCopies::try_forgo_private_copy() {
  const ClusterMapPtr map = table_.map();
  const auto is_served = [&](const PartitionRecord& record) {
    return !cluster::is_down(*map, record.primary) && !map->is_short(record);
  };
  needs_private_copy_ = is_force_removed() || has_seen_loss_ || !std::ranges::all_of(map->partitions, is_served);
  return !needs_private_copy_;
}

}  // namespace dht::node
