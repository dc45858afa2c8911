#include <algorithm>
#include <atomic>
#include <mutex>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include <dht/detail/composed.h>
#include <dht/lock.h>

#include "base/borrowed_steps.h"
#include "base/handler_scope.h"
#include "net/thread_scheduler.h"
#include "table/table_user.h"
#include "table/time_budget.h"

namespace dht {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kShortestLockTtl{100};
constexpr milliseconds kReleasePause{250};
/// A table that loses the reply to each write would otherwise keep `try_acquire` in its loop for ever.
constexpr int kMostUnknownOutcomes = 3;

bool is_lock_ttl(milliseconds ttl) noexcept { return ttl >= kShortestLockTtl && ttl <= base::kLongestTime; }

}  // namespace

/// The entry's value is unique. So a renewal or release compares the value, and may be repeated after any error.
class Lock::Holder final : public base::TableUser, public std::enable_shared_from_this<Holder> {
 public:
  /// `may_block` is for the destructor of the Lock.
  Holder(Table& used, std::string_view key, LockOptions options, bool may_block)
      : TableUser(used),
        key_(key),
        options_(std::move(options)),
        own_clock_(used.time_source() != nullptr ? nullptr : std::make_unique<net::ThreadScheduler>()),
        clock_(own_clock_ ? &own_clock_->get() : used.time_source()),
        value_(fmt::format("{}{}{:016x}", options_.owner, options_.owner.empty() ? "" : " ", clock_->random())),
        may_block_(may_block) {}

  const std::string& key() const noexcept { return key_; }
  const std::string& value() const noexcept { return value_; }
  const LockOptions& options() const noexcept { return options_; }
  const Scheduler& clock() const noexcept { return *clock_; }
  /// The margin covers an early expiry, and clocks of different rates.
  milliseconds safe_time() const { return options_.ttl - options_.ttl / 5; }
  bool is_held() const { return is_active_ && table() != nullptr && clock_->now() < safe_until_.load(); }

  void begin_holding(Instant sent_at) {
    const std::lock_guard lock(mutex_);
    may_have_entry_ = true;
    is_active_ = true;
    extend(sent_at);
  }

  /// Returns the table if the entry must be erased.
  Table* end_holding() noexcept {
    if (is_inherited()) return nullptr;
    const std::lock_guard lock(mutex_);
    stop_timers();
    return std::exchange(may_have_entry_, false) ? table() : nullptr;
  }

  /// The entry expires anyway, so a longer wait would be of no use.
  WriteOptions erase_options() const {
    return {.deadline = std::min(WriteOptions{}.deadline, options_.ttl), .precondition = borrowed::equals(value_)};
  }

  void release(bool may_block) noexcept {
    Table* const used = end_holding();
    if (used == nullptr) return;
    std::error_code error = Errc::would_deadlock;
    if (may_block) used->erase(key_, erase_options(), error);
    error == Errc::would_deadlock ? erase_in_background() : on_erased(error);
  }

  void erase_in_background() {
    const std::lock_guard lock(mutex_);
    erasure_.reset();
    Table* const used = table();
    if (used == nullptr) return;
    used->erase(key_, erase_options(),
                [self = shared_from_this()](std::error_code error, WriteResult) { self->on_erased(error); });
  }

  /// Repeats an erase that may succeed later, for as long as the entry could live.
  void on_erased(std::error_code error) {
    const bool may_pass = error == Errc::not_applied || error == Errc::outcome_unknown || error == Errc::unreachable ||
                          error == Errc::overloaded || error == Errc::no_cluster;
    const std::lock_guard lock(mutex_);
    if (!may_pass || table() == nullptr || !has_clock_) return;
    if (!erase_until_) erase_until_ = clock_->now() + options_.ttl;
    if (clock_->now() >= *erase_until_) return;
    erasure_ = clock_->call_later(kReleasePause, [self = shared_from_this()] { self->erase_in_background(); });
  }

  void end() noexcept {
    release(may_block_);
    end_own_clock();
  }

  /// The last owner of the holder may be a task on the clock's thread, which could not end its own thread.
  void end_own_clock() noexcept {
    if (!own_clock_) return;
    {
      const std::lock_guard lock(mutex_);
      has_clock_ = false;
      erasure_.reset();
    }
    own_clock_.reset();
  }

 private:
  milliseconds renewal_interval() const { return options_.ttl / 5; }

  /// Runs `step` under the mutex, unless the lock is lost or released by then.
  std::unique_ptr<Scheduler::Timer> at(Instant time, void (Holder::*step)()) {
    return clock_->call_later(time - clock_->now(), [self = shared_from_this(), step] {
      const std::lock_guard lock(self->mutex_);
      if (self->is_active_) ((*self).*step)();
    });
  }

  /// The TTL counts from some moment after the request was sent.
  void extend(Instant sent_at) {
    safe_until_ = sent_at + safe_time();
    expiry_ = at(safe_until_, &Holder::lose);
    renewal_ = at(sent_at + renewal_interval(), &Holder::renew);
  }

  void renew() {
    Table* const used = table();
    if (used == nullptr || !is_held()) return lose();
    const WriteOptions options{
        .deadline = renewal_interval(), .precondition = borrowed::equals(value_), .ttl = options_.ttl};
    used->put(key_, value_, options,
              [self = shared_from_this(), sent_at = clock_->now()](std::error_code error, WriteResult) {
                self->on_renewal(error, sent_at);
              });
  }

  void on_renewal(std::error_code error, Instant sent_at) {
    const std::lock_guard lock(mutex_);
    if (!is_active_) return;
    const Table* const used = table();
    // Once `is_held` has been false, it stays false.
    if (error == Errc::precondition_failed || used == nullptr || !is_held() || used->is_private_copy()) return lose();
    if (!error) return extend(sent_at);
    renewal_ = at(clock_->now() + renewal_interval() / 10, &Holder::renew);
  }

  void lose() {
    stop_timers();
    const base::HandlerScope scope;
    if (options_.on_lost) options_.on_lost();
  }

  void on_table_end() noexcept override {
    const std::lock_guard lock(mutex_);
    erasure_.reset();
    if (is_active_) lose();
  }

  void stop_timers() noexcept {
    is_active_ = false;
    renewal_.reset();
    expiry_.reset();
  }

  const std::string key_;
  const LockOptions options_;
  std::unique_ptr<net::ThreadScheduler> own_clock_;  ///< only if the table has no timers
  Scheduler* const clock_;
  const std::string value_;
  const bool may_block_;
  std::atomic<bool> is_active_ = false;
  std::atomic<Instant> safe_until_{};

  /// Guards the members below. Recursive, because a table may answer inside the call, and `on_lost` may release.
  std::recursive_mutex mutex_;
  bool may_have_entry_ = false;
  std::unique_ptr<Scheduler::Timer> renewal_;
  std::unique_ptr<Scheduler::Timer> expiry_;
  bool has_clock_ = true;
  std::optional<Instant> erase_until_;
  std::unique_ptr<Scheduler::Timer> erasure_;
};

/// The requests that lead to a lock, one at a time.
class Lock::Acquisition final : public std::enable_shared_from_this<Acquisition> {
 public:
  Acquisition(std::shared_ptr<Holder> holder, std::stop_token stop, RequestHandler handler)
      : holder_(std::move(holder)),
        budget_(&holder_->clock(), holder_->options().wait.value_or(milliseconds(0))),
        handler_(std::move(handler)),
        on_option_stop_(holder_->options().stop, [source = stop_] { std::stop_source(source).request_stop(); }),
        on_stop_(std::move(stop), [source = stop_] { std::stop_source(source).request_stop(); }) {}

  void write(const Precondition& condition = Precondition::absent()) {
    const WriteOptions options{.precondition = condition, .ttl = holder_->options().ttl};
    send(options.deadline, &Acquisition::on_written, [&](Table& table, WriteHandler done) {
      sent_at_ = holder_->clock().now();
      return table.put(holder_->key(), holder_->value(), options, std::move(done));
    });
  }

 private:
  template <typename Result, typename Start>
  void send(milliseconds deadline, void (Acquisition::*next)(Table&, std::error_code, Result), Start start) {
    Table* const table = holder_->table();
    if (table == nullptr || stop_.stop_requested()) return fail(table == nullptr ? Errc::stopped : Errc::cancelled);
    holder_->expect_answer_within(deadline);
    detail::start_cancellable(
        *table, stop_.get_token(),
        [self = shared_from_this(), next](std::error_code error, Result result) {
          Table* const still = self->holder_->table();
          still != nullptr ? ((*self).*next)(*still, error, std::move(result)) : self->fail(Errc::stopped);
        },
        [&](auto done) { return start(*table, std::move(done)); });
  }

  void on_written(Table& table, std::error_code error, WriteResult written) {
    if (table.is_private_copy()) return fail(Errc::stopped);
    if (!error && holder_->clock().now() < sent_at_ + holder_->safe_time()) {
      Lock lock;
      lock.holder_ = holder_;
      lock.token_ = written.version;
      holder_->begin_holding(sent_at_);
      return handler_({}, std::move(lock));
    }
    // A reply that comes too late is as good as none.
    if (!error) error = Errc::outcome_unknown;
    if (error == Errc::outcome_unknown) ++unknown_outcomes_;
    const bool may_go_on = error == Errc::precondition_failed ||
                           (error == Errc::outcome_unknown && unknown_outcomes_ < kMostUnknownOutcomes);
    if (!may_go_on) return fail(error);
    read({}, &Acquisition::on_read);
  }

  void read(const ReadOptions& options, void (Acquisition::*next)(Table&, std::error_code, std::optional<Entry>)) {
    // A process that was paused must go on waiting, so only the end of the whole wait makes a waiting read overdue.
    send(options.changed_from ? budget_.left() + base::BlockingCall::kGrace : options.deadline, next,
         [&](Table& table, GetHandler done) { return table.get(holder_->key(), options, std::move(done)); });
  }

  void on_read(Table& /*table*/, std::error_code error, std::optional<Entry> entry) {
    if (error) return fail(error);
    if (entry && entry->value == holder_->value()) return write(Precondition::matches(entry->version));
    wait_for_holder(entry);
  }

  /// An entry that never expires is data, so a wait for it would not end.
  void wait_for_holder(const std::optional<Entry>& entry) {
    if (entry && !entry->ttl) return fail(Errc::wrong_type);
    wait_until_free(version_of(entry));
  }

  /// Each renewal of the other holder changes the version, so only an absent key counts.
  void wait_until_free(Version known) {
    if (known == 0) return write();
    if (budget_.is_spent()) return handler_({}, std::nullopt);
    known_ = known;
    // The table may hold a waiting read for its whole time during an outage, so ask anew now and then.
    read({.deadline = std::min(budget_.left(), holder_->options().ttl), .changed_from = known},
         &Acquisition::on_change);
  }

  void on_change(Table& /*table*/, std::error_code error, std::optional<Entry> entry) {
    if (error == Errc::not_applied) return write();
    if (error == Errc::unchanged) return wait_until_free(known_);
    if (error) return fail(error);
    wait_for_holder(entry);
  }

  /// Erases an entry that a write with an unknown outcome may have left, so that others need not wait for its expiry.
  void fail(std::error_code error) {
    holder_->end_own_clock();
    if (unknown_outcomes_ > 0) holder_->erase_in_background();
    base::HandlerScope::give([self = shared_from_this(), error] { self->handler_(error, std::nullopt); });
  }

  const std::shared_ptr<Holder> holder_;
  const base::TimeBudget budget_;
  RequestHandler handler_;
  Instant sent_at_{};
  Version known_ = 0;
  int unknown_outcomes_ = 0;
  std::stop_source stop_;
  std::stop_callback<Function<void()>> on_option_stop_;
  std::stop_callback<Function<void()>> on_stop_;
};

Lock::Lock(Table& table, std::string_view key, LockOptions options) {
  if (!options.wait) options.wait = base::kLongestTime;
  std::optional<Lock> lock = try_acquire(table, key, std::move(options));
  if (!lock) throw std::system_error(Errc::conflict, fmt::format("another holder has the lock \"{}\"", key));
  *this = *std::move(lock);
}

std::optional<Lock> Lock::acquire(const std::shared_ptr<Holder>& holder, std::error_code& error) {
  base::AwaitedResult<std::optional<Lock>> awaited;
  std::stop_source overdue;
  std::make_shared<Acquisition>(holder, overdue.get_token(), awaited.handler())->write();
  const bool is_late = !holder->wait_for(awaited.completion());
  if (is_late) overdue.request_stop();
  error = holder->table() == nullptr ? Errc::stopped : Errc::not_applied;
  return awaited.completion().is_done() ? awaited.take(error, is_late) : std::nullopt;
}

LockAttempt Lock::try_acquire(Table& table, std::string_view key, LockOptions options, std::error_code& error) {
  if (!is_lock_ttl(options.ttl) || !base::BlockingCall::is_allowed(table)) {
    error = is_lock_ttl(options.ttl) ? Errc::would_deadlock : Errc::invalid_argument;
    return LockAttempt();
  }
  return LockAttempt(acquire(base::TableUser::make<Holder>(table, key, std::move(options), true), error));
}

LockAttempt Lock::try_acquire(Table& table, std::string_view key, std::error_code& error) {
  return try_acquire(table, key, {}, error);
}

LockAttempt Lock::try_acquire(Table& table, std::string_view key, LockOptions options) {
  if (!is_lock_ttl(options.ttl)) {
    throw std::invalid_argument(fmt::format("a lock's TTL cannot be {} ms; it must be from {} ms to a year",
                                            options.ttl.count(), kShortestLockTtl.count()));
  }
  if (!base::BlockingCall::is_allowed(table)) throw_table_error(table, Errc::would_deadlock, "locking", key);
  const auto holder = base::TableUser::make<Holder>(table, key, std::move(options), true);
  std::error_code error;
  std::optional<Lock> lock = acquire(holder, error);
  if (!error) return LockAttempt(std::move(lock));
  if (holder->table() == nullptr) throw std::system_error(Errc::stopped, holder->explain(error));
  if (error == Errc::stopped && table.is_private_copy())
    throw std::system_error(error, "a node that has left its cluster cannot take the cluster's locks");
  if (error == Errc::wrong_type)
    throw std::system_error(error, fmt::format("the entry \"{}\" has no TTL, so it is not a lock", key));
  throw_table_error(table, error, "locking", key);
}

void Lock::request(Table& table, std::string_view key, LockOptions options, std::stop_token stop,
                   RequestHandler handler) {
  if (!is_lock_ttl(options.ttl)) return void(base::refuse(Errc::invalid_argument, std::move(handler)));
  auto holder = base::TableUser::make<Holder>(table, key, std::move(options), false);
  std::make_shared<Acquisition>(std::move(holder), std::move(stop), std::move(handler))->write();
}

Lock::~Lock() {
  if (holder_) holder_->is_inherited() ? base::abandon(holder_) : holder_->end();
}

Lock::Lock(Lock&& other) noexcept = default;

Lock& Lock::operator=(Lock&& other) noexcept {
  Lock former(std::move(other));
  std::swap(holder_, former.holder_);
  std::swap(token_, former.token_);
  return *this;
}

bool Lock::is_held() const { return holder_ && holder_->is_held(); }

void Lock::release() noexcept {
  if (holder_) holder_->release(true);
}

void Lock::request_release(const std::stop_token& stop, Function<void(std::error_code)> handler) {
  const std::shared_ptr<Holder> holder = holder_;  // the handler may destroy the lock
  Table* const table = holder ? holder->end_holding() : nullptr;
  if (table == nullptr) return base::HandlerScope::give([handler = std::move(handler)]() mutable { handler({}); });
  detail::start_cancellable(
      *table, stop,
      [holder, handler = std::move(handler)](std::error_code error, WriteResult /*erased*/) mutable {
        holder->on_erased(error);
        handler(error == Errc::precondition_failed ? std::error_code() : error);
      },
      [&](WriteHandler done) { return table->erase(holder->key(), holder->erase_options(), std::move(done)); });
}

/// Without a holder the step has no key, so the transaction fails with Errc::invalid_argument.
TransactionStep Lock::guard() const {
  if (!holder_) return {};
  return borrowed::to_owned({.key = holder_->key(), .condition = borrowed::equals(holder_->value())});
}

}  // namespace dht
