// Primary: which requests must wait for a transaction over several partitions.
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

void Primary::claim(const wire::TransactionRef& transaction, std::span<const TransactionStep> steps) {
  ledger().claims().add(transaction, steps, now_ + table_.patience());
  effects_.has_ledger_work = true;
}

bool Primary::is_blocked(const request::Get& request, Instant /*arrived*/) {
  return meets(ledger().intents().blocker_of(request.key, false));
}

bool Primary::is_blocked(const request::Write& request, Instant /*arrived*/) {
  return meets(ledger().intents().blocker_of(request.request.key, true));
}

/// A transaction over several partitions meets intents only with its parts. It does not begin while a participant is
/// down, because it would lock the other keys in vain.
bool Primary::is_blocked(const request::Transact& request, Instant arrived) {
  const std::span<const TransactionStep> steps = request.steps();
  const bool may_begin = steps.size() == 1 || (may_open() && !table_.lacks_primary(steps));
  if (may_begin && !has_locks()) return false;
  return table_.share_partition(steps) ? waits_for_keys(steps, arrived) : !may_begin;
}

/// A request for several keys takes part in wound-wait, with the time of its arrival as its priority.
bool Primary::waits_for_keys(std::span<const TransactionStep> steps, Instant arrived) {
  replica::Intent* const intent = ledger().intents().blocker_of(steps);
  if (steps.size() <= 1) return meets(intent);
  if (intent == nullptr) {
    if (!ledger().claims().empty()) effects_.unblocks |= ledger().claims().erase(replica::Claims::id_of(steps));
    return false;
  }
  const auto waited_ms = static_cast<std::uint64_t>((now_ - arrived) / std::chrono::milliseconds(1));
  const std::uint64_t arrived_ms = table_.cluster_time(now_).now_ms - waited_ms;
  const wire::TransactionRef waiter{replica::Claims::id_of(steps), slot_.replica->partition(),
                                    wire::priority_at(arrived_ms + 1) - 1};
  claim(waiter, steps);
  return meets(intent, &waiter);
}

bool Primary::is_blocked(const request::Prepare& request, Instant /*arrived*/) {
  const bool waits = meets(ledger().intents().blocker_of_prepare(request.steps()), &request.transaction) ||
                     ledger().claims().has_older(request.transaction, request.steps());
  if (waits) claim(request.transaction, request.steps());
  return waits;
}

bool Primary::must_wait(const wire::TransactionRef& transaction, std::span<const TransactionStep> steps) {
  // The commit of an aborted transaction fails, and must wound nobody.
  if (ledger().intents().empty() || !ledger().decisions().is_open(transaction.id)) return false;
  const bool waits = meets(ledger().intents().blocker_of(steps), &transaction);
  if (waits) claim(transaction, steps);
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
