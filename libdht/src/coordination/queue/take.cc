// Takes a job, and waits for one.
#include <algorithm>
#include <utility>

#include <dht/detail/queue_calls.h>

#include "coordination/transact/retry_policy.h"
#include "coordination/wait_lines.h"
#include "model/sequences/answer.h"
#include "model/sequences/edit_kinds.h"
#include "model/sequences/words.h"

namespace dht::detail {
namespace {

constexpr std::chrono::milliseconds kPauseAfterFailedTake{100};

class JobTaker final : public coordination::Waiter {
 public:
  JobTaker(const QueuePlace& queue, TakeCall call)
      : lines_(queue.lines),
        key_(queue.key),
        call_(std::move(call)),
        edit_(base::make_edit(base::QueueEdit::take, call_.options.lease.count(),
                              std::min<std::uint64_t>(call_.options.max_attempts, INT64_MAX))),
        budget_(lines_->scheduler(), call_.options.wait) {}

  void begin() {
    if (waits_ && lines_->scheduler() == nullptr)
      return call_.handler(std::make_error_code(std::errc::operation_not_supported), std::nullopt);
    if (waits_) {
      lines_->join(*this, {&key_, 1}, {coordination::Interest::Sharing::in_turn, ValueType::queue});
      on_option_stop_.emplace(call_.options.stop, Interrupt{lines_, weak_from_this()});
      on_stop_.emplace(call_.stop, Interrupt{lines_, weak_from_this()});
    }
    attempt();
  }

 private:
  struct Interrupt {
    std::shared_ptr<coordination::WaitLines> lines;
    std::weak_ptr<Waiter> waiter;

    void operator()() const {
      // The interrupt may end the call, and so destroy this object.
      if (const auto [kept, woken] = std::pair(lines, waiter.lock()); woken) kept->interrupt(*woken);
    }
  };

  std::shared_ptr<JobTaker> self() { return std::static_pointer_cast<JobTaker>(shared_from_this()); }

  /// The scheduler may have ended with the table.
  bool is_over() const { return !waits_ || lines_->table() == nullptr || budget_.is_spent(); }

  void wake(std::size_t /*key*/) override {
    if (!call_.run || lines_->table() == nullptr) return attempt();
    call_.run([kept = self()] { kept->attempt(); });
  }

  void attempt() {
    Table* const table = lines_->table();
    if (table == nullptr) return finish(Errc::stopped);
    if (call_.stop.stop_requested()) return finish(Errc::cancelled);
    if (call_.options.stop.stop_requested()) return finish({});
    const TransactionStep step{.action = TransactionStep::Action::edit, .key = key_, .value = edit_};
    table->transact({&step, 1}, {call_.deadline},
                    [kept = self()](std::error_code error, const TransactionResult& result) {
                      error ? kept->on_failure(error) : kept->on_answer(result.steps.front());
                    });
  }

  /// After an unknown outcome a job may be leased to nobody. It comes back when that lease ends.
  void on_failure(std::error_code error) {
    const bool may_pass = coordination::is_transient(error) || error == Errc::outcome_unknown;
    if (!may_pass || is_over()) return finish(error);
    lines_->pause(*this, kPauseAfterFailedTake);
  }

  void on_answer(const StepResult& taken) {
    base::AnswerReader answer(taken);
    const base::AnswerToken id = answer.next();
    if (id.kind == base::AnswerToken::Kind::integer) {
      if (waits_) note_used(0);
      return finish({}, Job<>{static_cast<JobId>(id.number), answer.count(), std::string(answer.next().text)});
    }
    if (answer.empty()) return finish(std::make_error_code(std::errc::operation_not_supported));
    const std::chrono::milliseconds until_due(answer.next().number);
    if (until_due.count() == 0) return attempt();  // it has only moved dead letters
    if (is_over()) return finish({});
    note_empty(0, taken.version);
    lines_->sleep(*this, until_due.count() < 0 ? budget_.left() : std::min(until_due, budget_.left()));
  }

  void finish(std::error_code error, std::optional<Job<>> job = {}) {
    const std::shared_ptr<Waiter> kept = shared_from_this();
    if (waits_) lines_->leave(*this);
    std::exchange(call_.handler, nullptr)(error, std::move(job));
  }

  const std::shared_ptr<coordination::WaitLines> lines_;
  const std::string key_;
  TakeCall call_;
  const std::string edit_;
  const base::TimeBudget budget_;
  const bool waits_ = call_.options.wait.count() > 0;
  std::optional<std::stop_callback<Interrupt>> on_option_stop_;
  std::optional<std::stop_callback<Interrupt>> on_stop_;
};

}  // namespace

void start_take(const QueuePlace& queue, TakeCall call) { std::make_shared<JobTaker>(queue, std::move(call))->begin(); }

std::optional<Job<>> take_job(const QueuePlace& queue, const TakeOptions& options, std::error_code& error) {
  const std::chrono::milliseconds longest =
      std::clamp(options.wait, {}, base::kLongestTime) + kPauseAfterFailedTake + TransactionOptions().deadline;
  std::stop_source given_up;
  std::optional<Job<>> job = base::BlockingCall::run<std::optional<Job<>>>(
      *queue.table, longest, Errc::outcome_unknown, error, [&](TakeHandler handler) {
        start_take(queue, {options, std::move(handler), given_up.get_token()});
        return OperationId{0};
      });
  given_up.request_stop();
  return job;
}

}  // namespace dht::detail
