// Primary: which requests must wait for a transaction over several partitions.
#include <algorithm>

#include "node/session/routing/primary.h"

namespace dht::node {

bool Primary::wait_for(replica::Intent* intent, const wire::TransactionRef* waiter) {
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

/// The sender may know of a raised protocol version before this node does.
bool Primary::awaits_raise(const Arrival& arrival) const noexcept {
  return !table_.has_transactions() && arrival.revision > slot_.revision;
}

bool Primary::is_blocked(const request::Get& request, const Arrival& /*arrival*/) {
  return wait_for(ledger().intents().blocker_of(request.key, false));
}

bool Primary::is_blocked(const request::Write& request, const Arrival& /*arrival*/) {
  return wait_for(ledger().intents().blocker_of(request.request.key, true));
}

/// A transaction over several partitions meets intents only with its parts. It does not begin while a participant is
/// down, because it would lock the other keys in vain.
bool Primary::is_blocked(const request::Transact& request, const Arrival& arrival) {
  const std::span<const TransactionStep> steps = request.steps();
  const replica::Intents& intents = ledger().intents();
  const bool may_begin = steps.size() == 1 || (may_open() && !awaits_raise(arrival) && !table_.lacks_primary(steps));
  if (intents.empty() && may_begin) return false;
  return table_.share_partition(steps) ? wait_for(intents.blocker_of(steps)) : !may_begin;
}

bool Primary::is_blocked(const request::Prepare& request, const Arrival& arrival) {
  if (awaits_raise(arrival)) return true;
  const bool waits = wait_for(ledger().intents().blocker_of_prepare(request.steps()), &request.transaction) ||
                     ledger().claims().has_older(request.transaction, request.steps());
  if (waits) claim(request.transaction, request.steps());
  return waits;
}

bool Primary::must_wait(const wire::TransactionRef& transaction, std::span<const TransactionStep> steps) {
  // The commit of an aborted transaction fails, and must wound nobody.
  if (ledger().intents().empty() || !ledger().decisions().is_open(transaction.id)) return false;
  const bool waits = wait_for(ledger().intents().blocker_of(steps), &transaction);
  if (waits) claim(transaction, steps);
  return waits;
}

bool Primary::is_blocked(const request::ListPartition& request, const Arrival& arrival) {
  return wait_for(ledger().intents().blocker_of_listing(request.prefix, arrival.at));
}

bool Primary::is_blocked(const request::Poll& request, const Arrival& arrival) {
  return wait_for(ledger().intents().blocker_of_listing(request.query.prefix, arrival.at));
}

bool Primary::is_blocked(const request::GroupPoll& /*request*/, const Arrival& arrival) {
  return wait_for(ledger().intents().blocker_of_listing({}, arrival.at));
}

bool Primary::is_blocked(const request::Merge& request, const Arrival& /*arrival*/) {
  return std::ranges::any_of(request.batch.changes, [this](const wire::Change& change) {
    return wait_for(ledger().intents().blocker_of(change.key, true));
  });
}

}  // namespace dht::node
