#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include <dht/error.h>
#include <dht/testing/fake_table.h>

#include "base/assert.h"
#include "fake_broker.h"
#include "fake_entries.h"
#include "fake_operations.h"
#include "model/transaction_run.h"
#include "time/stepped_clock.h"

namespace dht::testing {

FakeTable::FakeTable(FakeTableLimits limits)
    : limits_(limits),
      operations_(std::make_shared<FakeOperations>(nullptr, limits.max_value_bytes)),
      own_clock_(std::make_unique<SteppedClock>()),
      time_source_(own_clock_.get()) {}

FakeTable::FakeTable(Scheduler& scheduler, FakeTableLimits limits)
    : limits_(limits),
      operations_(std::make_shared<FakeOperations>(&scheduler, limits.max_value_bytes)),
      time_source_(&scheduler) {}

FakeTable::FakeTable(ManualScheduler& scheduler, FakeTableLimits limits)
    : limits_(limits),
      operations_(std::make_shared<FakeOperations>(&scheduler, limits.max_value_bytes)),
      timeline_(&scheduler.timeline()),
      time_source_(&scheduler) {}

FakeTable::~FakeTable() {
  operations_->stop();
  broker_->close_all(Errc::stopped);
  detach_users();
}

std::shared_ptr<FakeBroker> FakeTable::make_broker() const {
  return std::make_shared<FakeBroker>(limits_.max_value_bytes);
}

void FakeTable::advance_time(std::chrono::milliseconds time) {
  DHT_ASSERT(own_clock_ != nullptr);
  own_clock_->advance(time, [this](std::chrono::milliseconds step) { operations_->advance_time(step); });
}

void FakeTable::fail_next(std::error_code error) { operations_->add_failure({error, false}); }
void FakeTable::apply_and_fail_next(std::error_code error) { operations_->add_failure({error, true}); }
void FakeTable::apply_and_fail_next_write(std::error_code error) { operations_->add_failure({error, true, true}); }
void FakeTable::forget_changes() { operations_->forget_changes(); }
void FakeTable::lose_messages() { broker_->close_all(Errc::message_gap); }
std::size_t FakeTable::size() const { return operations_->size(); }

/// Begins an operation. `work` carries it out: it sets the result and returns an error. After Errc::unchanged it is
/// called again, until the deadline.
template <typename Result, typename Work>
OperationId FakeTable::begin(Function<void(std::error_code, Result)> handler, std::chrono::milliseconds deadline,
                             Work work, bool may_write) {
  return operations_->begin(
      [handler = std::move(handler), work = std::move(work)](FakeEntries& entries, const OrderedFailure& failure,
                                                             bool may_wait) mutable -> FakeOperations::Answer {
        Result result{};
        std::error_code error;
        if (!failure.error || failure.applies) error = work(entries, result);
        if (failure.error) {
          error = failure.error;
          result = Result{};
        } else if (error == Errc::unchanged && may_wait) {
          return {};
        }
        return [handler = std::move(handler), error, result = std::move(result)]() mutable {
          handler(error, std::move(result));
        };
      },
      deadline, may_write);
}

OperationId FakeTable::do_get(std::string_view key, const ReadOptions& options, GetHandler handler) {
  return begin(std::move(handler), options.deadline,
               [refusal = base::check_key(key, limits_.max_key_bytes), key = std::string(key), options](
                   FakeEntries& entries, std::optional<Entry>& result) {
                 return refusal ? refusal : entries.read(key, options, result);
               });
}

OperationId FakeTable::do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) {
  return base::write_as_transaction(*this, request, options, std::move(handler));
}

OperationId FakeTable::do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                                   TransactionHandler handler) {
  if (const std::error_code refusal = base::check_steps(steps, limits_.max_key_bytes, limits_.max_value_bytes)) {
    return begin(std::move(handler), options.deadline, [refusal](FakeEntries&, TransactionResult&) { return refusal; });
  }
  return begin(
      std::move(handler), options.deadline,
      [owned = OwnedSteps(steps)](FakeEntries& entries, TransactionResult& result) {
        return entries.transact(owned.get(), result);
      },
      std::ranges::any_of(steps, &TransactionStep::may_write));
}

OperationId FakeTable::do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) {
  return begin(std::move(handler), options.deadline, [from, options](FakeEntries& entries, TablePage& result) {
    return entries.list(from, options, result);
  });
}

OperationId FakeTable::do_read_changes(const ChangeQuery& query, ChangePageHandler handler) {
  ChangePageHandler ends_empty = [handler = std::move(handler)](std::error_code error, ChangePage page) mutable {
    handler(error == Errc::unchanged ? std::error_code() : error, std::move(page));
  };
  return begin(std::move(ends_empty), query.wait,
               [query](FakeEntries& entries, ChangePage& page) { return entries.read_changes(query, page); });
}

std::shared_ptr<pubsub::Broker> FakeTable::do_broker() { return broker_; }

void FakeTable::do_cancel(OperationId operation) { operations_->give_up(operation, Errc::cancelled); }

void FakeTable::do_wait(WaitableEvent& completion) {
  if (timeline_ == nullptr) return completion.wait();
  const bool is_answered = timeline_->run_until([&] { return completion.is_done(); }, kLongestWait);
  DHT_ASSERT(is_answered);
}

}  // namespace dht::testing
