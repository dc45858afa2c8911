// FakeTable: a Table in memory, for tests of programs that use a Table.
//
// Like a node, it has growing versions, preconditions, transactions, entries that end, listings, reads that wait,
// watches, pub/sub and limits. Tests can order errors. Operations complete inline. If a test needs to wait or to
// cancel, they complete in a task of a scheduler. Pub/sub always completes inline, and takes no ordered error.
//
// Time: a table with a scheduler uses the scheduler's clock. The time of a table without one stands still until
// `advance_time`.
//
// Thread rule: as for Table; with a ManualScheduler, that scheduler's thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <system_error>

#include <dht/scheduler.h>
#include <dht/table.h>
#include <dht/testing/manual_scheduler.h>

namespace dht::testing {

struct FakeTableLimits {
  std::size_t max_key_bytes = kMaxKeyBytes;
  std::size_t max_value_bytes = kDefaultMaxValueBytes;
};

class FakeBroker;
class FakeOperations;
class SteppedClock;

class FakeTable final : public Table {
 public:
  /// Completes every operation before the call returns, except a read that waits for a change. A blocking
  /// `wait_for_change` waits until another thread changes the entry or calls `advance_time`.
  explicit FakeTable(FakeTableLimits limits = {});
  /// Completes every operation in a task of `scheduler`, which must outlive the table. While a blocking call waits,
  /// another thread must run the scheduler.
  explicit FakeTable(Scheduler& scheduler, FakeTableLimits limits = {});
  /// The same on virtual time: a blocking call runs virtual time until it has its answer.
  explicit FakeTable(ManualScheduler& scheduler, FakeTableLimits limits = {});
  /// Fails the operations under way with `stopped`.
  ~FakeTable() override;
  FakeTable(const FakeTable&) = delete;
  FakeTable& operator=(const FakeTable&) = delete;

  /// Lets time pass: entries end, locks are renewed, and waiting reads may give up. Only for a table without a
  /// scheduler.
  void advance_time(std::chrono::milliseconds time);
  /// Makes the next operation fail with `error` and do nothing. Each further call makes one more operation fail.
  void fail_next(std::error_code error);
  /// The same, but the operation takes effect, like a write whose answer was lost (`outcome_unknown`). A read does not
  /// wait for a change.
  void apply_and_fail_next(std::error_code error);
  /// The same for the next operation that may write. Reads before it succeed, such as the first half of `update`.
  void apply_and_fail_next_write(std::error_code error);
  /// Loses the history of changes, as a restart of all nodes does: each watch gets a `reset`.
  void forget_changes();
  /// Ends each subscription with Errc::message_gap, as a broken link between nodes does.
  void lose_messages();
  std::size_t size() const;

 private:
  std::shared_ptr<FakeBroker> make_broker() const;
  template <typename Result, typename Work>
  OperationId begin(Function<void(std::error_code, Result)> handler, std::chrono::milliseconds deadline, Work work,
                    bool may_write = false);
  OperationId do_get(std::string_view key, const ReadOptions& options, GetHandler handler) override;
  OperationId do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) override;
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                          TransactionHandler handler) override;
  OperationId do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) override;
  OperationId do_read_changes(const ChangeQuery& query, ChangePageHandler handler) override;
  std::shared_ptr<pubsub::Broker> do_broker() override;
  void do_cancel(OperationId operation) override;
  Scheduler* do_time_source() override { return time_source_; }
  void do_wait(WaitableEvent& completion) override;

  FakeTableLimits limits_;
  std::shared_ptr<FakeBroker> broker_ = make_broker();
  std::shared_ptr<FakeOperations> operations_;  ///< shared with the tasks that wait in the scheduler
  Timeline* timeline_ = nullptr;                ///< null if time is not virtual
  std::unique_ptr<SteppedClock> own_clock_;     ///< null if the table has a scheduler
  Scheduler* time_source_;
};

}  // namespace dht::testing
