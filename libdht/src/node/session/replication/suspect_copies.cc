#include "node/session/replication/suspect_copies.h"

#include <algorithm>
#include <chrono>

#include "map/node_roles.h"

namespace dht::node {

void SuspectCopies::begin() {
  are_suspect_ = storage_.may_have_lost_writes();
  if (!are_suspect_ && storage_.stopped_uncleanly() && table_.map()->copies.wanted_minimum > 1)
    pending_check_ = replica::PendingCheck::restored;
}

void SuspectCopies::mark(Replica& replica) const {
  replica.set_suspect(are_suspect_);
  replica.set_pending_check(pending_check_);
}

void SuspectCopies::on_view(const MembershipView& view) {
  if (!has_doubt()) return;
  if (may_exist_) compare(view);
  const ClusterMapPtr map = table_.map();
  std::erase_if(uncompared_old_copies_, [&](PartitionId partition) {
    const PartitionRecord& record = map->partitions[partition];
    return !map->is_short(record) || record.is_held_by(table_.self());
  });
  if (!has_doubt()) storage_.note_copies_compared();
}

bool SuspectCopies::is_sound(const Replica& old_copy) const {
  if (!old_copy.is_whole() || !old_copy.is_idle() || old_copy.is_suspect()) return false;
  // While the holder runs, the copy can only win a comparison, and the newer of two synced copies is complete.
  const ClusterMapPtr map = table_.map();
  if (!are_suspect_ && !cluster::is_down(*map, map->partitions[old_copy.partition()].primary)) return true;
  return !old_copy.is_uncompared() && !uncompared_old_copies_.contains(old_copy.partition());
}

void SuspectCopies::compare(const MembershipView& view) {
  if (!since_ && table_.holds_lease(table_.now())) since_ = table_.now();
  may_exist_ = false;
  const ClusterMapPtr map = table_.map();
  for (PartitionId partition = 0; partition < table_.size(); ++partition) {
    const PartitionRecord& record = map->partitions[partition];
    table_.step(partition, [&](PartitionSlot& slot, ReplicaActions& effects) {
      if (slot.replica && (slot.replica->is_suspect() || slot.replica->is_uncompared()) &&
          !record.is_held_by(table_.self()))
        uncompared_old_copies_.insert(partition);
      if (slot.replica) update(*slot.replica, record, view, effects);
      const bool is_in_doubt =
          slot.replica ? slot.replica->is_suspect() || slot.replica->is_uncompared() : may_lack_copies();
      if (is_in_doubt && !is_old_copy(record)) may_exist_ = true;
    });
  }
  if (may_lack_copies())
    pending_check_ =
        may_exist_ && view.compares_copies ? replica::PendingCheck::uncompared : replica::PendingCheck::none;
}

/// The view comes after the leader's newest map. So `record` names the current primary, and the former process of
/// this node has seen no later term.
void SuspectCopies::update(Replica& replica, const PartitionRecord& record, const MembershipView& view,
                           ReplicaActions& effects) const {
  if (!view.scrub_request) replica.set_suspect(false);
  if (!replica.is_uncompared()) return;
  const bool has_caught_up = record.has_backup(table_.self()) && replica.has_caught_up_in(record.primary_term);
  const bool is_confirmed =
      std::ranges::contains(view.confirmed_copies, RetainedCopy{replica.partition(), replica.position()});
  if (view.compares_copies && !is_old_copy(record) && !has_caught_up && !is_confirmed)
    return replica.set_pending_check(replica::PendingCheck::uncompared);
  replica.set_pending_check(replica::PendingCheck::none);
  if (replica.primary() == nullptr) return;
  replica.primary()->stop_alone(effects);  // the leader then begins a new term
  effects.report_changed = true;
}

/// An old copy serves only after a catch-up, or after an accepted loss. Before the first lease the map may be outdated.
bool SuspectCopies::is_old_copy(const PartitionRecord& record) const {
  return since_ && !record.is_held_by(table_.self()) && !record.has_learner(table_.self());
}

std::uint64_t SuspectCopies::waited_ms() const {
  const Duration waited = since_ ? table_.now() - *since_ : Duration{0};
  return may_exist_ ? 1 + static_cast<std::uint64_t>(waited / std::chrono::milliseconds(1)) : 0;
}

}  // namespace dht::node
