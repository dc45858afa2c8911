#include "node/session/sweeps/journal_sweep.h"

#include <algorithm>
#include <chrono>
#include <optional>

namespace dht::node {
namespace {

/// A bit less than the second for which an idle node sleeps.
constexpr Duration kJournalSweepInterval = std::chrono::milliseconds(900);

}  // namespace

void JournalSweep::run(Instant now) {
  if (table_.journal_budget().feed_bytes == 0 && unannounced_.empty()) return;
  const std::uint64_t now_ms = table_.cluster_time(now).now_ms;
  make_room(now_ms);
  if (now < next_run_) return;
  next_run_ = now + kJournalSweepInterval;
  const std::uint64_t oldest_ms = now_ms - std::min<std::uint64_t>(now_ms, replica::kJournalRetention.count());
  for (PartitionId partition = 0; partition < table_.size(); ++partition) {
    ReplicaActions effects;
    bool has_effects = false;
    table_.with_slot(partition, [&](PartitionSlot& slot) {
      if (!slot.replica || !slot.replica->journal().has_feeds()) return;
      slot.replica->journal().drop_before(oldest_ms, false);
      if (!table_.serves(slot, now)) return;
      replica::Polls& polls = slot.as_primary()->polls();
      polls.end_polls({slot.revision, now_ms, now}, effects);
      if (slot.replica->journal().close_idle_feeds(now)) unannounced_.insert(partition);
      has_effects = !effects.done.empty();
      table_.before_unlock(slot, effects);
    });
    if (has_effects) table_.after_unlock(partition, effects);
  }
  std::erase_if(unannounced_, [&](PartitionId partition) { return announce_closed_feeds(partition, now); });
}

bool JournalSweep::announce_closed_feeds(PartitionId partition, Instant now) {
  bool must_wait = false;
  table_.step(partition, [&](PartitionSlot& slot, ReplicaActions& effects) {
    PrimaryRole* const primary = slot.as_primary();
    if (primary == nullptr) return;
    must_wait = !table_.serves(slot, now) || background_writes_.must_wait(*primary);
    if (!must_wait) primary->polls().announce_closed_feeds(effects);
  });
  return !must_wait;
}

/// Drops the oldest quarter of the time that the journals cover, until the budget has room again.
void JournalSweep::make_room(std::uint64_t now_ms) {
  while (table_.journal_budget().is_tight()) {
    std::optional<std::uint64_t> oldest_ms;
    table_.for_each_slot([&](PartitionId, PartitionSlot& slot) {
      const auto own_ms = slot.replica ? slot.replica->journal().oldest_surplus_ms() : std::nullopt;
      if (own_ms) oldest_ms = std::min(oldest_ms.value_or(*own_ms), *own_ms);
    });
    if (!oldest_ms) return;
    const std::uint64_t before_ms = *oldest_ms + (now_ms - std::min(now_ms, *oldest_ms)) / 4 + 1;
    table_.for_each_slot([&](PartitionId, PartitionSlot& slot) {
      if (slot.replica) slot.replica->journal().drop_before(before_ms, true);
    });
  }
}

}  // namespace dht::node
