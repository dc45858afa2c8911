#include "node/session/routing/primary.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "model/edit.h"
#include "model/transaction_run.h"
#include "node/session/operations/operation.h"

namespace dht::node {
namespace {

std::uint64_t bytes_added_by(std::span<const TransactionStep> steps) noexcept {
  std::uint64_t bytes = 0;
  for (const TransactionStep& step : steps) {
    const bool stores = step.action == TransactionStep::Action::put || step.action == TransactionStep::Action::add;
    if (stores) bytes += MemoryLimit::bytes_of_entry(step.key, step.value);
    const std::uint64_t growth = step.action == TransactionStep::Action::edit ? base::most_growth(step.value) : 0;
    if (growth != 0) bytes += MemoryLimit::bytes_of_entry(step.key, {}) + growth;
  }
  return bytes;
}

}  // namespace

template <typename Write>
auto Primary::measure_growth(std::uint64_t added_bytes, Write write) {
  if (added_bytes == 0 || !parts_.memory.is_cache()) return write();
  const std::uint64_t before = footprint_bytes(slot_.replica->statistics());
  auto outcome = write();
  const std::uint64_t after = footprint_bytes(slot_.replica->statistics());
  effects_.grown_bytes += role_.waits_for_storage() ? added_bytes : after - std::min(before, after);
  return outcome;
}

std::optional<replica::ReadOutcome> Primary::get(const request::Get& asked, Duration wait, GetHandler& handler) {
  const auto& [key, changed_from, summarizes] = asked;
  ++slot_.operations;
  if (role_.waits_for_storage() && !reserve_for_wait(key.size(), handler))
    return replica::ReadOutcome{.error = Errc::overloaded};
  replica::ReadRequest request{
      .key = key, .changed_from = changed_from, .operation = operation_, .takes_head = summarizes};
  if (changed_from) {
    request.until_ms = static_cast<std::uint64_t>(now_.since_start / std::chrono::milliseconds(1)) +
                       static_cast<std::uint64_t>(std::max(wait, Duration{0}) / std::chrono::milliseconds(1));
  }
  return role_.keys().get(request, table_.cluster_time(now_), handler, effects_);
}

std::optional<replica::WriteOutcome> Primary::write(const WriteRequest& request, const WriteOptions& options,
                                                    WriteHandler& handler) {
  ++slot_.operations;
  // No sender may reach the ledger, whatever it has checked.
  if (base::is_reserved_key(request.key)) return replica::WriteOutcome{.error = Errc::invalid_argument};
  if (role_.waits_for_storage() &&
      !reserve_for_wait(request.key.size() + request.value.size() + options.precondition.value.size(), handler))
    return replica::WriteOutcome{.error = Errc::overloaded};
  const bool is_put = request.kind == WriteRequest::Kind::put;
  const std::uint64_t added_bytes = is_put ? MemoryLimit::bytes_of_entry(request.key, request.value) : 0;
  const replica::Shortage shortage =
      parts_.memory.may_refuse() ? shortage_for(added_bytes, false) : replica::Shortage();
  return measure_growth(shortage.exists ? 0 : added_bytes, [&] {
    return role_.keys().write(request, options, table_.operation_time(now_), handler, effects_, shortage);
  });
}

template <typename Run>
std::optional<replica::TransactionOutcome> Primary::run_steps(std::span<const TransactionStep> steps,
                                                              TransactionHandler& handler, Run run) {
  ++slot_.operations;
  if (std::ranges::any_of(steps, base::is_reserved_key, &TransactionStep::key))
    return replica::TransactionOutcome{.error = Errc::invalid_argument};
  if (role_.waits_for_storage() && !reserve_for_wait(base::memory_of_steps(steps), handler))
    return replica::TransactionOutcome{.error = Errc::overloaded};
  const std::uint64_t added_bytes = bytes_added_by(steps);
  const auto sets_expiry = [](const TransactionStep& step) { return step.action == TransactionStep::Action::expire; };
  const replica::Shortage shortage = parts_.memory.may_refuse()
                                         ? shortage_for(added_bytes, std::ranges::any_of(steps, sets_expiry))
                                         : replica::Shortage();
  return measure_growth(shortage.exists ? 0 : added_bytes, [&] { return run(table_.operation_time(now_), shortage); });
}

std::optional<replica::TransactionOutcome> Primary::transact(const request::Transact& request, Duration wait,
                                                             TransactionHandler& handler) {
  const std::span<const TransactionStep> steps = request.steps();
  if (request.extras.fails_if_locked) {
    if (auto failure = failure_if_locked(steps)) return failure;
  }
  if (!table_.share_partition(steps)) return coordinate(request, wait, handler);
  return run_steps(steps, handler, [&](const replica::OperationTime& time, replica::Shortage shortage) {
    return role_.transactions().transact(steps, time, handler, effects_, shortage, request.attempt,
                                         request.extras.records);
  });
}

std::optional<replica::TransactionOutcome> Primary::coordinate(const request::Transact& request, Duration wait,
                                                               TransactionHandler& handler) {
  if (!reserve_for_wait(base::memory_of_steps(request.steps()) + request.extras.records.size(), handler))
    return replica::TransactionOutcome{.error = Errc::overloaded};
  const Instant deadline = now_ + before_refusal(wait + kWaitMargin);
  auto begin = [&host = parts_.transactions, transaction = OwnedTransaction(request), deadline,
                handler = std::move(handler)](std::error_code) mutable {
    host.coordinate(std::move(transaction), deadline, std::move(handler));
  };
  effects_.done.push_back({std::move(begin), {}});
  return std::nullopt;
}

bool Primary::open(replica::OpenTransaction transaction) {
  if (!may_open()) return false;
  ledger().decisions().open(std::move(transaction));
  return true;
}

std::optional<replica::TransactionOutcome> Primary::prepare(const request::Prepare& request,
                                                            TransactionHandler& handler) {
  if (request.transaction.home >= table_.size() || !table_.share_partition(request.steps()))
    return replica::TransactionOutcome{.error = Errc::invalid_argument};
  if (request.extras.fails_if_locked) {
    if (auto failure = failure_if_locked(request.steps(), true)) return failure;
  }
  return run_steps(request.steps(), handler, [&](const replica::OperationTime& time, replica::Shortage shortage) {
    return role_.transactions().prepare(request, time, handler, effects_, shortage);
  });
}

void Primary::commit(replica::Commit commit, const wire::WriteAttempt& attempt, TransactionHandler handler) {
  if (auto failure = failure_if_locked(commit.part.steps)) return effects_.answer(handler, std::move(failure));
  const auto run = [&](const replica::OperationTime& time, replica::Shortage shortage) {
    return role_.transactions().commit(std::move(commit), time, handler, effects_, shortage, attempt);
  };
  effects_.answer(handler, run_steps(commit.part.steps, handler, run));
}

void Primary::finish(const request::Finish& request, request::Handler<request::Finish> handler) {
  // Its sender repeats it, also while a disk hangs.
  if (role_.waits_for_storage() && !reserve_for_wait(0, handler))
    return effects_.done.push_back({without_result(std::move(handler)), Errc::not_applied});
  ledger().finish(request, table_.cluster_time(now_), without_result(std::move(handler)), effects_);
}

void Primary::push(const request::Push& request, request::Handler<request::Push> handler) {
  const bool was_open = ledger().decisions().is_open(request.id);
  ledger().push(request, table_.patience(), std::move(handler), effects_);
  if (was_open && !ledger().decisions().is_open(request.id)) ++parts_.metrics.transactions.wounds;
}

replica::Shortage Primary::shortage_for(std::uint64_t added_bytes, bool rewrites) const {
  const bool fits = has_room(added_bytes);
  if (fits && !rewrites) return {};
  MemoryLimit& memory = parts_.memory;
  bool is_disk_full = memory.is_disk_full();
  if (memory.has_full_members()) {
    const ClusterMapPtr map = table_.map();
    for (const NodeId backup : map->partitions[slot_.replica->partition()].backups) {
      const NodeRecord* const node = map->find(backup);
      is_disk_full = is_disk_full || (node != nullptr && node->is_durable && memory.is_one_full({&backup, 1}));
    }
  }
  return {.exists = !fits || is_disk_full, .disk = is_disk_full ? &memory.renewals() : nullptr};
}

bool Primary::has_room(std::uint64_t added_bytes) const {
  if (added_bytes == 0) return true;
  MemoryLimit& memory = parts_.memory;
  if (memory.must_evict()) parts_.host.wake_eviction();
  if (!memory.fits_here(added_bytes)) return false;
  return !memory.has_full_members() ||
         !memory.is_one_full(table_.map()->partitions[slot_.replica->partition()].backups);
}

void Primary::poll(const wire::PollRequest& request, request::Handler<request::Poll> handler) {
  const std::uint64_t new_feed_id = request.feed == 0 ? parts_.scheduler.random() | 1U : 0;
  role_.polls().poll(request, slot_.revision, table_.cluster_time(now_), new_feed_id, std::move(handler), effects_);
}

void Primary::poll(const wire::GroupPoll& request, request::Handler<request::Poll> handler) {
  const std::uint64_t random = request.added.empty() ? 0 : parts_.scheduler.random();
  role_.polls().poll(request, table_.journal_time(slot_.revision, now_), random, std::move(handler), effects_);
}

void Primary::merge(wire::MergeBatch batch, request::Handler<request::Merge> handler) {
  if (!parts_.memory.take_room_for_join(MemoryLimit::bytes_of_puts(batch.changes)))
    return effects_.done.push_back({without_result(std::move(handler)), Errc::out_of_memory});
  parts_.origins.add_from(batch.changes);
  role_.joins().merge(std::move(batch), table_.operation_time(now_), without_result(std::move(handler)), effects_);
}

void Primary::drop_copies(ClusterId cluster, request::Handler<request::DropCopies> handler) {
  role_.joins().drop_copies(cluster, without_result(std::move(handler)), effects_);
}

void Primary::find_outcome(const wire::WriteAttempt& attempt, request::Handler<request::FindOutcome> handler) {
  if (role_.waits_for_storage() && !reserve_for_wait(0, handler))
    return effects_.done.push_back({without_result(std::move(handler)), Errc::not_applied});
  role_.sequencer().find_outcome(attempt, std::move(handler), effects_);
}

}  // namespace dht::node
