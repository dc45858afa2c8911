// Primary: which requests must wait for the intent or the claim of a transaction.
#include <algorithm>
#include <chrono>
#include <vector>

#include "base/borrowed_steps.h"
#include "node/session/routing/primary.h"

namespace dht::node {

bool Primary::meets(replica::Intent* intent, const wire::TransactionRef* waiter) {
  if (intent == nullptr) return false;
  if (const std::optional<request::Push> wound = intent->block(waiter, now_)) {
    const auto send = [&host = parts_.transactions, partition = slot_.replica->partition(),
                       home = intent->transaction.home,
                       wound = *wound](std::error_code) { host.push(partition, home, wound); };
    effects_.done.push_back({send, {}});
  }
  return true;
}

/// A request that waits for a stuck intent claims nothing, so that its other keys stay free.
void Primary::claim(const wire::TransactionRef& transaction, std::span<const TransactionStep> steps,
                    const replica::Intent* blocker) {
  if (blocker != nullptr && blocker->is_stuck) return;
  ledger().claims().add(transaction, steps, std::min(now_ + table_.patience(), deadline_));
  effects_.has_ledger_work = true;
}

void Primary::end_hold(const detail::TransactionExtras& extras) {
  if (extras.ends_claim) effects_.unblocks |= ledger().claims().erase(replica::Claims::holder(extras.claim).id);
}

std::optional<replica::TransactionOutcome> Primary::failure_if_locked(std::span<const TransactionStep> steps,
                                                                      bool is_prepare) {
  const std::optional<std::size_t> step = ledger().intents().stuck_step(steps, is_prepare);
  if (!step) return std::nullopt;
  return replica::TransactionOutcome{.error = base::kKeyIsLocked, .result = {.failed_step = step}};
}

bool Primary::is_blocked(const request::Get& request, Instant /*arrived*/) {
  return meets(ledger().intents().blocker_of(request.key, false));
}

bool Primary::is_blocked(const request::Write& request, Instant arrived) {
  const TransactionStep write = borrowed::erase(request.request.key);
  return waits_for_keys({&write, 1}, arrived);
}

/// A transaction over several partitions meets intents only with its parts. It does not begin while a participant is
/// down, or while a key of its home is locked for long, because it would lock the other keys in vain.
bool Primary::is_blocked(const request::Transact& request, Instant arrived) {
  const std::span<const TransactionStep> steps = request.steps();
  const bool may_begin = steps.size() == 1 || (may_open() && !table_.lacks_primary(steps));
  if (may_begin && !has_locks() && request.extras.claim == 0) return false;
  const bool is_locked = failure_if_locked(steps).has_value();
  if (is_locked && request.extras.fails_if_locked) return false;
  if (!table_.share_partition(steps)) return !may_begin || is_locked;
  return request.extras.claim != 0 ? waits_as_holder(request) : waits_for_keys(steps, arrived);
}

/// A request has the time of its arrival as its priority. With several keys it takes part in wound-wait.
bool Primary::waits_for_keys(std::span<const TransactionStep> steps, Instant arrived) {
  replica::Claims& claims = ledger().claims();
  replica::Intent* const intent = ledger().intents().blocker_of(steps);
  if (claims.empty() && (intent == nullptr || steps.size() <= 1)) return meets(intent);
  const Duration waited = now_ - arrived;
  const std::uint64_t arrived_ms =
      table_.cluster_time(now_).now_ms - static_cast<std::uint64_t>(waited / std::chrono::milliseconds(1));
  const std::uint64_t priority = wire::priority_at(arrived_ms + 1) - 1;
  const bool yields = waited < table_.patience() && claims.has_older_hold(priority, steps, false);
  if (steps.size() <= 1) return meets(intent) || yields;
  const wire::TransactionRef waiter{replica::Claims::id_of(steps), slot_.replica->partition(), priority};
  if (intent == nullptr && !yields) {
    effects_.unblocks |= claims.erase(waiter.id);
    return false;
  }
  claim(waiter, steps, intent);
  meets(intent, &waiter);
  return true;
}

/// The read of a holder waits for the older holders, too, because their commits would outdate it. It may wound, because
/// the intent that it meets may belong to a transaction that waits for its hold in another partition.
bool Primary::waits_as_holder(const request::Transact& request) {
  const detail::TransactionExtras& extras = request.extras;
  const std::span<const TransactionStep> steps = request.steps();
  const wire::TransactionRef holder = replica::Claims::holder(extras.claim);
  replica::Intent* const intent = ledger().intents().blocker_of(steps);
  const bool waits =
      meets(intent, &holder) || ledger().claims().has_older_hold(extras.claim, steps, !extras.ends_claim);
  const bool needs_keys = !extras.ends_claim || !base::only_reads(steps);
  if (extras.ends_claim && !waits) {
    end_hold(extras);
  } else if (needs_keys && (intent == nullptr || !intent->is_stuck)) {
    ledger().claims().hold(extras.claim, steps, now_ + table_.patience());
    effects_.has_ledger_work = true;
  }
  return waits;
}

/// Steps that require a version have most likely lost to a holder by now, and can win only if no holder has committed.
/// While they wait, they take room in connections and windows that the holders' commits need.
bool Primary::yields_to_holds(std::span<const TransactionStep> steps, Instant arrived) const {
  const auto is_guarded = [](const TransactionStep& step) {
    return step.condition.kind == Precondition::Kind::version || step.condition.kind == Precondition::Kind::absent;
  };
  return now_ - arrived < table_.patience() || std::ranges::none_of(steps, is_guarded);
}

bool Primary::is_blocked(const request::Prepare& request, Instant arrived) {
  if (request.extras.fails_if_locked && failure_if_locked(request.steps(), true)) return false;
  replica::Intent* const intent = ledger().intents().blocker_of_prepare(request.steps());
  const bool waits =
      meets(intent, &request.transaction) ||
      ledger().claims().has_older(request.transaction, request.steps(), yields_to_holds(request.steps(), arrived));
  if (waits) {
    claim(request.transaction, request.steps(), intent);
  } else {
    end_hold(request.extras);
  }
  return waits;
}

bool Primary::must_wait(const wire::TransactionRef& transaction, std::span<const TransactionStep> steps,
                        Instant arrived) {
  // The commit of an aborted transaction fails, and must wound nobody.
  if (!has_locks() || !ledger().decisions().is_open(transaction.id) || failure_if_locked(steps)) return false;
  replica::Intent* const intent = ledger().intents().blocker_of(steps);
  const bool waits =
      meets(intent, &transaction) ||
      (ledger().claims().has_older_hold(transaction.priority, steps, false) && yields_to_holds(steps, arrived));
  if (waits) claim(transaction, steps, intent);
  return waits;
}

bool Primary::waits_for_prefix(std::string_view prefix, Instant arrived) {
  const auto is_listed = [prefix](std::string_view key) { return key.starts_with(prefix); };
  return meets(ledger().intents().blocker_of_listing(is_listed, arrived));
}

bool Primary::is_blocked(const request::ListPartition& request, Instant arrived) {
  return waits_for_prefix(request.prefix, arrived);
}

bool Primary::is_blocked(const request::Poll& request, Instant arrived) {
  return waits_for_prefix(request.query.prefix, arrived);
}

bool Primary::is_blocked(const request::GroupPoll& request, Instant arrived) {
  const auto is_watched = [&](std::string_view key) { return slot_.replica->journal().covers(request.query, key); };
  return meets(ledger().intents().blocker_of_listing(is_watched, arrived));
}

bool Primary::is_blocked(const request::Merge& request, Instant arrived) {
  std::vector<TransactionStep> writes;
  writes.reserve(request.batch.changes.size());
  for (const wire::Change& change : request.batch.changes)
    writes.push_back(borrowed::put(change.key, {}));
  return waits_for_keys(writes, arrived);
}

}  // namespace dht::node
