// TransactionLoop, and the blocking `transact` on it.
#include <algorithm>
#include <chrono>
#include <exception>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <dht/detail/composed.h>
#include <dht/detail/transaction_loop.h>

#include "base/mutex.h"
#include "coordination/transact/attempt_table.h"
#include "coordination/transact/key_claims.h"
#include "coordination/transact/retry_policy.h"
#include "model/transaction_run.h"
#include "table/table_user.h"
#include "table/time_budget.h"

namespace dht::detail {
namespace {

class Attempts final : public TransactionLoop, public base::TableUser, public std::enable_shared_from_this<Attempts> {
 public:
  Attempts(Table& used, const TransactionOptions& options)
      : TableUser(used),
        table_(used),
        clock_(used.time_source()),
        budget_(clock_, options.deadline),
        retries_(budget_.left()) {}

  Transaction& begin() override {
    if (table() == nullptr) fail(Errc::stopped);
    if (!claims_) claims_ = std::make_shared<coordination::KeyClaims>(clock_, claim_hints());
    std::vector<std::string> former_keys = ended_ ? ended_->buffer.keys_to_prefetch() : std::vector<std::string>();
    attempt_ = std::make_shared<AttemptTable>(table_, budget_, claims_, std::move(former_keys));
    return attempt_->transaction();
  }

  void end(bool has_thrown, const std::stop_token& stop, Handler handler) override {
    ended_ = std::make_shared<const AttemptTable::Outcome>(attempt_->finish());
    stop_ = stop;
    handler_ = std::move(handler);
    failure_ = has_thrown ? Failure() : ended_->buffer.failure();
    if (table() == nullptr) return conclude(Errc::stopped);
    if (ended_->transient_error) return repeat(ended_->transient_error);
    send(has_thrown || failure_.error ? ended_->buffer.validation_steps() : ended_->buffer.commit_steps());
  }

  void pause(Duration time, Function<void(std::error_code)> done) override {
    if (table() == nullptr) return done(Errc::stopped);
    const base::Lock lock(pause_mutex_);
    after_pause_ = std::move(done);
    timer_ = clock_->call_later(time, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->end_pause({});
    });
  }

  void report(std::error_code failure, const std::exception_ptr& thrown, std::error_code* error) const override {
    if (failure && error == nullptr) fail(failure);
    if (error != nullptr) *error = failure;
    if (failure || !thrown) return;
    try {
      std::rethrow_exception(thrown);
    } catch (const std::system_error& exception) {
      const bool is_of_table = exception.code() && ended_ && exception.code() == ended_->last_error;
      if (error == nullptr || !is_of_table) throw;
      *error = exception.code();
    }
  }

  /// `end` for a thread that may block.
  AttemptVerdict end_and_wait(bool has_thrown) {
    std::error_code error;
    const AttemptVerdict verdict = base::BlockingCall::run<AttemptVerdict>(
        table_, time_for_commit() + base::BlockingCall::kGrace, Errc::outcome_unknown, error, [&](Handler done) {
          end(has_thrown, {}, std::move(done));
          return OperationId{0};
        });
    return error ? AttemptVerdict{.error = error} : verdict;
  }

  /// The real time limits the pause, too, because the clock of a fake table may stand still.
  void sleep(Duration time) {
    if (clock_ == nullptr) return std::this_thread::sleep_for(time);
    const base::AwaitedResult<bool> awaited;
    pause(time, awaited.handler());
    const Instant until = base::now_on(nullptr) + time;
    base::BlockingCall::wait(table_, awaited.completion(), [until] { return until - base::now_on(nullptr); });
  }

 private:
  using Failure = coordination::WriteBuffer::Failure;
  struct Sent {
    std::shared_ptr<const AttemptTable::Outcome> owner;
    std::vector<TransactionStep> steps;
  };

  [[noreturn]] void fail(std::error_code error) const {
    if (table() == nullptr) throw std::system_error(error, explain(error));
    if (error == Errc::conflict)
      throw std::system_error(error, "transaction: other writers have won until its deadline");
    throw_table_error(table_, error, "transaction", error == failure_.error ? failure_.key : std::string());
  }

  /// A commit that is given up has an unknown outcome, so it may take somewhat longer than the deadline.
  std::chrono::milliseconds time_for_commit() const { return std::max(budget_.left(), base::kLeastTimeForCommit); }

  void send(std::vector<TransactionStep> steps) {
    if (steps.empty()) return conclude(failure_.error);
    if (stop_.stop_requested()) return conclude(Errc::cancelled);
    if (budget_.is_spent()) return repeat(Errc::not_applied);
    const std::uint64_t priority = claims_->priority();
    // A validation claims all its keys, also those that were read without a claim, and keeps them if it fails.
    if (priority != 0 && base::only_reads(steps)) claims_->claim(steps);
    const TransactionOptions options{.deadline = time_for_commit(), .extras = {priority, priority != 0}};
    // The answer may begin the next request on another thread, while the table still reads these steps.
    const auto sent = std::make_shared<const Sent>(ended_, std::move(steps));
    start_cancellable(table_, std::stop_token(stop_), std::bind_front(&Attempts::on_answer, shared_from_this(), sent),
                      [&used = table_, &sent, &options](TransactionHandler done) {
                        return used.transact(sent->steps, options, std::move(done));
                      });
  }

  void on_answer(const std::shared_ptr<const Sent>& sent, std::error_code error, const TransactionResult& result) {
    if (!error) {
      claims_->note_result(result);
      claims_->note_ended(sent->steps);
      return conclude(failure_.error);
    }
    if (table() == nullptr) return conclude(error == Errc::outcome_unknown ? error : Errc::stopped);
    if (error == Errc::outcome_unknown && base::only_reads(sent->steps)) error = Errc::not_applied;
    if (error == Errc::invalid_argument && claims_->give_up()) error = Errc::not_applied;
    if (coordination::is_transient(error)) return repeat(error);
    const std::string_view key = result.failed_step ? sent->steps.at(*result.failed_step).key : std::string_view();
    if (error == Errc::precondition_failed &&
        (!result.failed_step || ended_->buffer.is_guard(sent->steps.at(*result.failed_step)))) {
      claims_->note_conflict(key);
      return repeat(Errc::conflict);
    }
    const bool is_final = failure_.error || error == Errc::outcome_unknown || error == Errc::stopped;
    failure_ = {error, std::string(key)};
    if (is_final) return conclude(error);
    // A step may fail before a guard does. It has seen a later moment, so even one snapshot may be outdated.
    send(ended_->buffer.guard_steps());
  }

  void repeat(std::error_code cause) {
    if (table() == nullptr) return conclude(Errc::stopped);
    if (stop_.stop_requested()) return conclude(Errc::cancelled);
    failure_ = {};
    const std::optional<Duration> time = retries_.pause_after(cause, budget_.left(), coordination::random_of(clock_));
    if (!time) return conclude(retries_.error());
    answer({.pause = time});
  }

  void conclude(std::error_code error) { answer({.error = error}); }

  /// No claim stays during a pause, because a fault in one partition must not hold up the writers of other keys.
  void answer(AttemptVerdict verdict) {
    auto give = [handler = std::exchange(handler_, nullptr), verdict]() mutable { handler({}, verdict); };
    if (table() == nullptr) return give();
    claims_->release(table_, std::move(give));
  }

  void on_table_end() noexcept override { end_pause(Errc::stopped); }

  void end_pause(std::error_code error) {
    Function<void(std::error_code)> done;
    {
      const base::Lock lock(pause_mutex_);
      timer_.reset();
      done = std::exchange(after_pause_, nullptr);
    }
    if (done) done(error);
  }

  Table& table_;  ///< valid unless `table()` is null
  Scheduler* const clock_;
  const base::TimeBudget budget_;
  coordination::RetryPolicy retries_;
  std::shared_ptr<coordination::KeyClaims> claims_;
  std::shared_ptr<AttemptTable> attempt_;

  // Of the last `end`.
  std::shared_ptr<const AttemptTable::Outcome> ended_;
  Failure failure_;  ///< it counts if the reads are consistent
  std::stop_token stop_;
  Handler handler_;

  base::Mutex pause_mutex_;
  std::unique_ptr<Scheduler::Timer> timer_ DHT_GUARDED_BY(pause_mutex_);
  Function<void(std::error_code)> after_pause_ DHT_GUARDED_BY(pause_mutex_);
};

}  // namespace

std::shared_ptr<TransactionLoop> TransactionLoop::make(Table& table, const TransactionOptions& options) {
  return base::TableUser::make<Attempts>(table, options);
}

void run_transaction(Table& table, Function<void(Transaction&)> function, const TransactionOptions& options,
                     std::error_code* error) {
  const auto attempts = base::TableUser::make<Attempts>(table, options);
  AttemptVerdict verdict{.error = Errc::would_deadlock};
  std::exception_ptr thrown;
  while (base::BlockingCall::is_allowed(table)) {
    thrown = nullptr;
    try {
      function(attempts->begin());
    } catch (...) {
      thrown = std::current_exception();
    }
    verdict = attempts->end_and_wait(thrown != nullptr);
    if (!verdict.pause) break;
    if (*verdict.pause > Duration{0}) attempts->sleep(*verdict.pause);
  }
  attempts->report(verdict.error, thrown, error);
}

}  // namespace dht::detail
