// BlockingCall: waits for the answer of a table. The table's event loop enforces deadlines, but it may not run yet, or
// be stuck in a handler. So the waiting thread keeps the time, too.
//
// Thread rule: any thread that may block.
#pragma once

#include <algorithm>
#include <chrono>
#include <memory>
#include <system_error>
#include <utility>

#include <dht/table.h>

#include "table/time_budget.h"

namespace dht {

/// The private parts of a Table that this header and TableUser need.
struct TableInternals {
  using Users = Table::TableUsers;

  static bool may_block(const Table& table) noexcept { return table.may_block(); }
  static void wait(Table& table, WaitableEvent& completion) { table.do_wait(completion); }
  static Users& users_of(Table& table) noexcept { return table.table_users_; }
  static Table* decorated_by(const Table& table) noexcept { return table.decorated_table_; }
};

}  // namespace dht

namespace dht::base {

/// Passes a result from its handler to a waiting thread, which may have given up.
template <typename Result>
class AwaitedResult {
 public:
  auto handler() const {
    return [state = state_](std::error_code error, Result result = {}) {
      state->error = error;
      state->result = std::move(result);
      state->completion.signal();
    };
  }
  WaitableEvent& completion() const noexcept { return state_->completion; }
  /// Call this after the completion. If the waiting thread has cancelled the operation, that counts as a timeout.
  Result take(std::error_code& error, bool is_late) {
    error = is_late && state_->error == Errc::cancelled ? Errc::not_applied : state_->error;
    return std::move(state_->result);
  }

 private:
  struct State {
    WaitableEvent completion;
    std::error_code error;
    Result result{};
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

class BlockingCall {
 public:
  /// The table's own answer names the cause better, so it may be this late.
  static constexpr std::chrono::milliseconds kGrace{500};

  static bool is_allowed(const Table& table) noexcept { return TableInternals::may_block(table); }

  /// Returns false if `time_left` runs out first. An empty function is no limit.
  static bool wait(Table& table, WaitableEvent& completion, Function<Duration()> time_left) {
    completion.set_limit(std::move(time_left));
    TableInternals::wait(table, completion);
    return completion.is_done();
  }
  /// Returns false if the deadline and the grace pass first.
  static bool wait(Table& table, WaitableEvent& completion, std::chrono::milliseconds deadline) {
    if (completion.is_done()) return wait(table, completion, nullptr);
    const TimeBudget budget(table.time_source(), std::clamp(deadline, {}, kLongestTime) + kGrace);
    return wait(table, completion, [budget] { return budget.left(); });
  }

  /// `start` takes a handler, and returns the operation's id. The error is `if_lost` if an overdue operation cannot be
  /// cancelled.
  template <typename Result, typename Start>
  static Result run(Table& table, std::chrono::milliseconds deadline, Errc if_lost, std::error_code& error,
                    Start start) {
    if (!is_allowed(table)) {
      error = Errc::would_deadlock;
      return {};
    }
    AwaitedResult<Result> awaited;
    const OperationId operation = start(awaited.handler());
    const bool is_late = !wait(table, awaited.completion(), deadline);
    if (is_late && operation != 0) table.cancel(operation);
    if (!is_late || awaited.completion().is_done()) return awaited.take(error, is_late);
    error = if_lost;
    return {};
  }
};

/// Like `throw_table_error`, but names an invalid key or TTL.
[[noreturn]] void throw_step_error(const Table& table, std::error_code error, const TransactionStep& step);

inline constexpr const char* kStalledLoopText =
    "the table's event loop does not run. Call run() on its io_context in another thread, or look for a handler that "
    "blocks";

}  // namespace dht::base
