// The loop of `Queue::work`.
#include <algorithm>
#include <exception>
#include <memory>
#include <mutex>
#include <utility>

#include <dht/detail/queue_calls.h>

#include "coordination/transact/retry_policy.h"
#include "table/table_user.h"

namespace dht::detail {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kWorkerWait{30000};
constexpr milliseconds kLongestRetryDelay = std::chrono::hours(1);
constexpr int kMostSettlingRequests = 3;

bool may_succeed_later(std::error_code error) noexcept {
  return coordination::is_transient(error) || error == Errc::outcome_unknown;
}

/// Renews the lease of one job in the background.
class LeaseKeeper final : public base::TableUser, public std::enable_shared_from_this<LeaseKeeper> {
 public:
  LeaseKeeper(Table& used, TransactionStep renewal, milliseconds lease)
      : TableUser(used), scheduler_(*used.time_source()), renewal_(std::move(renewal)), lease_(lease) {}

  void renew_after(Duration time) {
    const std::lock_guard lock(mutex_);
    if (!has_ended_) timer_ = scheduler_.call_later(time, [self = shared_from_this()] { self->renew(); });
  }
  void end() noexcept {
    const std::lock_guard lock(mutex_);
    has_ended_ = true;
    timer_.reset();
  }
  Duration interval() const noexcept { return Duration(lease_) / 3; }

 private:
  void renew() {
    Table* const used = table();
    if (used == nullptr) return;
    used->transact({&renewal_, 1}, {}, [self = shared_from_this()](std::error_code error, const TransactionResult&) {
      if (error != Errc::precondition_failed) self->renew_after(error ? self->interval() / 10 : self->interval());
    });
  }
  void on_table_end() noexcept override { end(); }

  Scheduler& scheduler_;
  const TransactionStep renewal_;
  const milliseconds lease_;
  std::mutex mutex_;  ///< guards the members below
  bool has_ended_ = false;
  std::unique_ptr<Scheduler::Timer> timer_;
};

/// Sends an ack or a retry. If that fails, the job comes back when its lease ends.
/// Returns false if the receipt was no longer valid.
bool settle_job(Table& table, const QueueCall<bool>& call, std::error_code& error) {
  bool is_valid = false;
  error = Errc::not_applied;
  for (int sent = 0; sent < kMostSettlingRequests && may_succeed_later(error); ++sent) {
    const TransactionResult result = table.transact({&call.step, 1}, {}, error);
    is_valid = call.read(error, result);
  }
  return is_valid;
}

/// True if the transaction of an ack has met an outage, or another worker has its job. Neither is the function's fault.
bool is_mishap(const std::exception& failure, bool has_job) noexcept {
  const auto* const of_table = dynamic_cast<const std::system_error*>(&failure);
  const std::error_code error = of_table != nullptr ? of_table->code() : std::error_code();
  return may_succeed_later(error) || (error == Errc::precondition_failed && !has_job);
}

milliseconds delay_after(std::uint64_t attempts, milliseconds first) noexcept {
  milliseconds delay = std::clamp(first, {}, base::kLongestTime);
  for (; attempts > 1 && delay.count() > 0 && delay < kLongestRetryDelay; --attempts)
    delay = std::min(2 * delay, kLongestRetryDelay);
  return delay;
}

}  // namespace

void run_worker(const QueuePlace& queue, const WorkOptions& options, bool acks, Function<void(const Job<>&)> function) {
  while (!options.stop.stop_requested()) {
    std::error_code error;
    const std::optional<Job<>> job =
        take_job(queue, {options.lease, kWorkerWait, options.max_attempts, options.stop}, error);
    if (error && !may_succeed_later(error)) throw_queue_error(queue, error, "take");
    if (!job) continue;
    const auto keeper = base::TableUser::make<LeaseKeeper>(
        *queue.table, queue_calls::renew(queue.key, *job, options.lease).step, options.lease);
    const std::unique_ptr<LeaseKeeper, decltype([](LeaseKeeper* kept) { kept->end(); })> until_settled(keeper.get());
    keeper->renew_after(keeper->interval());
    try {
      function(*job);
    } catch (const std::exception& failure) {
      const milliseconds delay = delay_after(job->attempt, options.retry_delay);
      const bool has_job = settle_job(*queue.table, queue_calls::retry(queue.key, *job, delay), error);
      if (options.on_error) {
        options.on_error(*job, std::current_exception());
      } else if (!acks || !is_mishap(failure, has_job)) {
        throw;
      }
      continue;
    }
    if (!acks) settle_job(*queue.table, queue_calls::ack(queue.key, *job), error);
    if (error && !may_succeed_later(error)) throw_queue_error(queue, error, "ack");
  }
}

}  // namespace dht::detail
