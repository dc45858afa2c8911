// FakeOperations: carries out the operations of a FakeTable, inline or in tasks of a scheduler. Owns the table's
// entries.
//
// Thread rule: every method may be called from any thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <system_error>
#include <vector>

#include <dht/function.h>
#include <dht/scheduler.h>
#include <dht/table.h>
#include <dht/testing/manual_scheduler.h>

#include "fake_entries.h"

namespace dht::testing {

/// The longest time that a read waits for a change. A longer deadline means this time, as in a node.
inline constexpr std::chrono::milliseconds kLongestWait = std::chrono::hours(24 * 365);

/// A failure that the test has ordered for the next operation.
struct OrderedFailure {
  std::error_code error{};
  bool applies = false;  ///< the operation takes effect although it fails
  bool is_for_write = false;
};

class FakeOperations final : public std::enable_shared_from_this<FakeOperations> {
 public:
  /// Calls the handler of an operation.
  using Answer = Function<void()>;
  /// Carries out an operation, and returns its answer. If `may_wait` is true, a read that waits for a change may return
  /// an empty answer. It is then called again later. Must not call this object, whose mutex is held.
  using Operation = Function<Answer(FakeEntries& entries, const OrderedFailure& failure, bool may_wait)>;

  /// `scheduler` is null if operations complete inline.
  FakeOperations(Scheduler* scheduler, std::size_t max_value_bytes)
      : scheduler_(scheduler), start_(scheduler == nullptr ? Instant{} : scheduler->now()), entries_(max_value_bytes) {}

  OperationId begin(Operation operation, std::chrono::milliseconds deadline, bool may_write);
  /// Fails the operation with `error`. Does nothing if the operation is done.
  void give_up(OperationId id, std::error_code error);
  /// Fails all operations with `stopped`.
  void stop();
  /// Only without a scheduler.
  void advance_time(std::chrono::milliseconds time);
  void add_failure(OrderedFailure failure);
  void forget_changes();
  /// The number of entries.
  std::size_t size();

 private:
  struct Pending {
    Operation run;
    std::uint64_t deadline_ms = 0;
    bool may_write = false;
  };

  /// Runs `step` with the mutex held. Then releases the mutex and gives the answers that the step has added.
  template <typename Step>
  void locked(Step step);
  /// Carries out an operation that has begun, unless it was cancelled.
  void run(OperationId id);
  void on_timer();

  // Called with the mutex held.

  void read_clock();
  OrderedFailure next_failure(bool may_write);
  /// Returns false if the operation must wait.
  bool attempt(Pending& operation, const OrderedFailure& failure);
  void attempt_waiting_reads();
  /// The next time at which a waiting read gets its answer, if no write comes before.
  std::uint64_t next_wake_ms() const;
  void set_timer();

  Scheduler* const scheduler_;
  const Instant start_;
  std::mutex mutex_;
  std::uint64_t now_ms_ = ManualScheduler::kStartOfWallClock;
  FakeEntries entries_;
  std::map<OperationId, Pending> begun_;    ///< operations that have not run yet
  std::map<OperationId, Pending> waiting_;  ///< reads that wait for a change
  OperationId last_id_ = 0;
  std::deque<OrderedFailure> failures_;
  std::vector<Answer> answers_;
  std::unique_ptr<Scheduler::Timer> timer_;  ///< with a scheduler: set while reads wait
  std::uint64_t timer_at_ms_ = PartitionStorage::kNeverExpires;
};

}  // namespace dht::testing
