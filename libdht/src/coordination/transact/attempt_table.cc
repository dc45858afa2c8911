#include "coordination/transact/attempt_table.h"

#include <algorithm>
#include <optional>
#include <stdexcept>
#include <utility>

#include <dht/prefixed_table.h>

#include "base/borrowed_steps.h"
#include "base/handler_scope.h"
#include "coordination/transact/retry_policy.h"
#include "model/transaction_run.h"
#include "table/blocking_call.h"

namespace dht {
namespace detail {
namespace {

std::error_code not_supported() noexcept { return std::make_error_code(std::errc::operation_not_supported); }

}  // namespace

AttemptTable::AttemptTable(Table& table, base::TimeBudget budget, std::shared_ptr<coordination::KeyClaims> claims,
                           std::vector<std::string> prefetched)
    : TableDecorator(table), budget_(budget), claims_(std::move(claims)), prefetched_(std::move(prefetched)) {}

void AttemptTable::defer(const TransactionStep& step) {
  const std::error_code error = base::check_steps({&step, 1}, kMaxKeyBytes, kMaxValueBytes);
  {
    const base::Lock lock(mutex_);
    if (!error) return outcome_.buffer.defer(step);
    outcome_.last_error = error;
  }
  base::throw_step_error(*this, error, step);
}

/// Any other decorator would be bypassed.
std::string AttemptTable::key_of(const Table& view, std::string_view key) const {
  std::string whole(key);
  for (const Table* at = &view; at != &inner() && at != this; at = TableInternals::decorated_by(*at)) {
    const auto* const prefixed = dynamic_cast<const PrefixedTable*>(at);
    if (prefixed == nullptr) {
      throw std::invalid_argument(
          "the view belongs to another table than the transaction, so nothing was changed. Make it on the table that "
          "dht::transact has got, on a PrefixedTable of that one, or on the dht::Transaction");
    }
    whole.insert(0, prefixed->prefix());
  }
  return whole;
}

AttemptTable::Outcome AttemptTable::finish() {
  const base::Lock lock(mutex_);
  is_finished_ = true;
  outcome_.buffer.finish();
  return std::exchange(outcome_, {});
}

OperationId AttemptTable::do_get(std::string_view key, const ReadOptions& options, GetHandler handler) {
  if (options.changed_from) return base::refuse(not_supported(), std::move(handler));
  const TransactionStep read = borrowed::read(key);
  return do_transact({&read, 1}, {options.deadline},
                     [handler = std::move(handler)](std::error_code error, TransactionResult result) mutable {
                       if (error || !result.steps.front().value) return handler(error, std::nullopt);
                       StepResult& found = result.steps.front();
                       handler({}, Entry{std::move(found.value).value_or(Value()), found.version, found.ttl});
                     });
}

OperationId AttemptTable::do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) {
  return base::write_as_transaction(*this, request, options, std::move(handler));
}

OperationId AttemptTable::do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                                      TransactionHandler handler) {
  const OwnedSteps reads = missing_reads(steps);
  if (reads.get().empty()) {
    answer(steps, {}, std::move(handler));
    return 0;
  }
  return read_for(steps, reads, options.deadline, std::move(handler));
}

OperationId AttemptTable::read_for(std::span<const TransactionStep> steps, const OwnedSteps& reads,
                                   std::chrono::milliseconds deadline, TransactionHandler handler) {
  const TransactionOptions options{.deadline = std::min(deadline, budget_.left()),
                                   .extras = {.claim = claims_->claim(reads.get())}};
  return inner().transact(reads.get(), options,
                          [self = shared_from_this(), reads, kept = OwnedSteps(steps), handler = std::move(handler)](
                              std::error_code error, TransactionResult result) mutable {
                            self->answer(kept.get(), self->take_reads(reads.get(), error, result), std::move(handler));
                          });
}

OwnedSteps AttemptTable::missing_reads(std::span<const TransactionStep> steps) {
  std::vector<TransactionStep> reads;
  const base::Lock lock(mutex_);
  for (const TransactionStep& step : steps) {
    if (!is_finished_ && !outcome_.buffer.knows(step.key)) reads.push_back(base::head_step(step.key));
  }
  if (reads.empty()) return OwnedSteps(reads);
  const std::vector<std::string> further = std::exchange(prefetched_, {});
  for (const std::string& key : further)
    reads.push_back(base::head_step(key));
  std::ranges::sort(reads, {}, &TransactionStep::key);
  reads.erase(std::ranges::unique(reads, {}, &TransactionStep::key).begin(), reads.end());
  return OwnedSteps(reads);
}

std::error_code AttemptTable::take_reads(std::span<const TransactionStep> reads, std::error_code error,
                                         TransactionResult& result) {
  const bool is_in_doubt = error == Errc::outcome_unknown;
  if (is_in_doubt || (error == Errc::invalid_argument && claims_->give_up())) error = Errc::not_applied;
  claims_->note_result(result);
  const base::Lock lock(mutex_);
  if (coordination::is_transient(error)) outcome_.transient_error = error;
  if (error) return error;
  if (!base::asks_for_pages(reads.front())) {
    outcome_.buffer.add_reads(reads, result.steps);
  } else if (const std::optional<std::size_t> changed = outcome_.buffer.add_pages(reads, result.steps)) {
    claims_->note_conflict(reads[*changed].key);
    error = outcome_.transient_error = Errc::conflict;
  }
  return error;
}

void AttemptTable::answer(std::span<const TransactionStep> steps, std::error_code error, TransactionHandler handler) {
  TransactionResult result;
  std::vector<TransactionStep> questions;
  {
    const base::Lock lock(mutex_);
    if (!error && is_finished_) error = Errc::cancelled;
    if (!error) error = outcome_.buffer.run(steps, result, questions);
    if (error && questions.empty()) outcome_.last_error = error;
  }
  if (!questions.empty())
    return static_cast<void>(read_for(steps, OwnedSteps(questions), budget_.left(), std::move(handler)));
  base::HandlerScope::give([handler = std::move(handler), error, result = std::move(result)]() mutable {
    handler(error, std::move(result));
  });
}

OperationId AttemptTable::do_list(TableCursor /*from*/, const ListOptions& /*options*/, TablePageHandler handler) {
  return base::refuse(not_supported(), std::move(handler));
}

OperationId AttemptTable::do_read_changes(const ChangeQuery& /*query*/, ChangePageHandler handler) {
  return base::refuse(not_supported(), std::move(handler));
}

std::string AttemptTable::do_explain(std::error_code error) const {
  if (error != not_supported()) return TableDecorator::do_explain(error);
  return "a transaction cannot list, wait, watch or publish. Do that before or after it";
}

}  // namespace detail

void Transaction::apply(const TransactionStep& step) { attempt_->defer(step); }

Table& Transaction::table() const noexcept { return *attempt_; }

std::string Transaction::key_of(const Table& view, std::string_view key) const { return attempt_->key_of(view, key); }

}  // namespace dht
