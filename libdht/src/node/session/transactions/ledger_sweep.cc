#include "node/session/transactions/ledger_sweep.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/handler_scope.h"

namespace dht::node {
namespace {

/// A failover of the home takes up to two leases. With a short lease, a request has time for several failovers.
Duration stuck_after(Duration lease) noexcept { return std::max<Duration>(2 * lease, std::chrono::seconds(2)); }

}  // namespace

void LedgerSweep::resume_deferred(Instant now) {
  constexpr Duration kInterval = std::chrono::seconds(1);
  if (now < next_resumption_) return;
  next_resumption_ = now + kInterval;
  deferred_.take_each([this](PartitionId partition) {
    with_work_.add(partition);
    has_work_ = true;
  });
}

void LedgerSweep::run(Instant now) {
  resume_deferred(now);
  if (!has_work_ || now < next_run_) return;
  next_run_ = now + table_.patience() / 4;
  has_work_ = false;
  const base::HandlerScope scope;
  with_work_.take_each([&](PartitionId partition) {
    Due due;
    table_.step(partition, [&](PartitionSlot& slot, ReplicaActions& effects) {
      effects.has_ledger_work = visit(slot, now, due, effects);
    });
    for (const DuePush& push : due.pushes)
      resolver_.push(partition, push.home, push.request);
    for (const replica::StoredDecision& decision : due.applies)
      resolver_.apply(partition, decision);
  });
  const base::Lock lock(mutex_);
  oldest_ = std::exchange(oldest_so_far_, std::nullopt);
}

bool LedgerSweep::visit(PartitionSlot& slot, Instant now, Due& due, ReplicaActions& effects) {
  PrimaryRole* const primary = slot.as_primary();
  if (primary == nullptr || primary->is_drained()) return false;  // its next term loads the ledger
  replica::Ledger& ledger = primary->ledger();
  if (ledger.has_failed_to_load()) primary->load_ledger(effects);
  // A write yields only for a limited time, even to a hold that is renewed and so never expires.
  effects.unblocks |= !ledger.claims().empty();
  ledger.claims().erase_expired(now);
  if (!table_.serves(slot, now)) return !ledger.is_empty() || !ledger.claims().empty();

  for (const std::unique_ptr<replica::Intent>& intent : ledger.intents().all()) {
    if (const std::optional<request::Push> push = intent->take_due_push(now, table_.patience()))
      due.pushes.push_back({intent->transaction.home, *push});
    if (!intent->is_stuck && intent->blocks_since && now - *intent->blocks_since >= stuck_after(table_.lease())) {
      intent->is_stuck = true;
      effects.unblocks = true;  // the parked requests that serve several callers fail now
    }
    note_oldest(slot.replica->partition(), *intent, now);
  }
  for (replica::Decision& decision : ledger.decisions().decided()) {
    // A failover may still undo a decision that is pending.
    const bool is_pending = decision.seq != 0 && primary->sequencer().pending().contains(decision.seq);
    if (is_pending || now < decision.next_apply) continue;
    decision.next_apply = resolver_.end_of_round(now);
    due.applies.push_back(decision.stored);
  }
  if (!ledger.is_empty() && background_writes_.must_wait(*primary)) {
    // Applied decisions do not pile up, because each later change of the ledger omits them.
    deferred_.add(slot.replica->partition());
    return !ledger.intents().empty() || !ledger.decisions().decided().empty() || !ledger.claims().empty();
  }
  ledger.forget_applied(now, effects);
  return !ledger.is_empty() || !ledger.claims().empty();
}

void LedgerSweep::note_oldest(PartitionId partition, const replica::Intent& intent, Instant now) {
  const Duration age = std::max(now - intent.since.value_or(now), Duration{0});
  if (oldest_so_far_ && oldest_so_far_->age >= age) return;
  oldest_so_far_ = IntentStatus{partition, intent.transaction.home, age, intent.keys.size(), intent.keys.front()};
}

std::optional<IntentStatus> LedgerSweep::oldest_intent() const {
  const base::Lock lock(mutex_);
  return oldest_;
}

}  // namespace dht::node
