#include <algorithm>
#include <atomic>
#include <mutex>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include <dht/lock.h>

#include "base/handler_scope.h"
#include "base/time_budget.h"
#include "net/thread_scheduler.h"

namespace dht {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kShortestLockTtl{100};
/// A table that loses the reply to each write would otherwise keep `try_acquire` in its loop for ever.
constexpr int kMostUnknownOutcomes = 3;

}  // namespace

/// The entry's value is unique. So a renewal or release compares the value, and may be repeated after any error.
class Lock::Holder : public std::enable_shared_from_this<Holder> {
 public:
  Holder(Table& table, std::string_view key, LockOptions options)
      : table_(table),
        key_(key),
        options_(std::move(options)),
        own_clock_(table.time_source() != nullptr ? nullptr : std::make_unique<net::ThreadScheduler>()),
        clock_(own_clock_ ? &own_clock_->get() : table.time_source()),
        value_(fmt::format("{}{}{:016x}", options_.owner, options_.owner.empty() ? "" : " ", clock_->random())) {}

  /// Returns the token, or zero if another holder keeps the lock for longer than `wait`.
  Version acquire(milliseconds wait) {
    const base::TimeBudget budget(clock_, wait);
    Precondition condition = Precondition::absent();
    for (int unknown_outcomes = 0;;) {
      const Instant sent_at = clock_->now();
      std::error_code error;
      const WriteResult written = table_.put(key_, value_, {.precondition = condition, .ttl = options_.ttl}, error);
      if (table_.is_private_copy())
        throw std::system_error(Errc::stopped, "a node that has left its cluster cannot take the cluster's locks");
      if (!error && clock_->now() < sent_at + safe_time()) return begin_holding(written.version, sent_at);
      // A reply that comes too late is as good as none.
      if (!error) error = Errc::outcome_unknown;
      const bool may_go_on = error == Errc::precondition_failed ||
                             (error == Errc::outcome_unknown && ++unknown_outcomes < kMostUnknownOutcomes);
      if (!may_go_on) throw_table_error(table_, error, "locking", key_);

      const std::optional<Entry> entry = table_.get(key_);
      const bool is_own = entry && entry->value == value_;
      condition = is_own ? Precondition::matches(entry->version) : Precondition::absent();
      if (entry && !is_own && !wait_until_free(entry->version, budget)) return 0;
    }
  }

  bool is_held() const { return is_active_ && clock_->now() < safe_until_.load(); }

  void release() noexcept {
    {
      const std::lock_guard lock(mutex_);
      if (!std::exchange(may_have_entry_, false)) return;
      stop_timers();
    }
    // The entry expires anyway, so a longer wait would be of no use.
    const WriteOptions options{.deadline = std::min(WriteOptions{}.deadline, options_.ttl),
                               .precondition = Precondition::equals(value_)};
    std::error_code error;
    table_.erase(key_, options, error);
    if (error == Errc::would_deadlock) table_.erase(key_, options, [](std::error_code, WriteResult) {});
  }

  /// The last owner of the holder may be a task on this thread, which could not end its own thread.
  void end_own_thread() noexcept { own_clock_.reset(); }

 private:
  milliseconds renewal_interval() const { return options_.ttl / 5; }
  /// The margin covers an early expiry, and clocks of different rates.
  milliseconds safe_time() const { return options_.ttl - options_.ttl / 5; }

  /// Each renewal of the other holder changes the version, so only an absent key counts.
  bool wait_until_free(Version known, const base::TimeBudget& budget) {
    while (known != 0) {
      if (budget.is_spent()) return false;
      // The table may hold a waiting read for its whole time during an outage, so ask anew now and then.
      std::error_code error;
      const ChangeResult change = table_.wait_for_change(key_, known, std::min(budget.left(), options_.ttl), error);
      if (error && error != Errc::not_applied) throw_table_error(table_, error, "locking", key_);
      if (error) return true;
      if (change) known = version_of(change.entry);
    }
    return true;
  }

  Version begin_holding(Version token, Instant sent_at) {
    const std::lock_guard lock(mutex_);
    may_have_entry_ = true;
    is_active_ = true;
    extend(sent_at);
    return token;
  }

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
    if (!is_held()) return lose();
    const WriteOptions options{
        .deadline = renewal_interval(), .precondition = Precondition::equals(value_), .ttl = options_.ttl};
    table_.put(key_, value_, options,
               [self = shared_from_this(), sent_at = clock_->now()](std::error_code error, WriteResult) {
                 self->on_renewal(error, sent_at);
               });
  }

  void on_renewal(std::error_code error, Instant sent_at) {
    const std::lock_guard lock(mutex_);
    if (!is_active_) return;
    // Once `is_held` has been false, it stays false.
    if (error == Errc::precondition_failed || !is_held() || table_.is_private_copy()) return lose();
    if (!error) return extend(sent_at);
    renewal_ = at(clock_->now() + renewal_interval() / 10, &Holder::renew);
  }

  void lose() {
    stop_timers();
    const base::HandlerScope scope;
    if (options_.on_lost) options_.on_lost();
  }

  void stop_timers() noexcept {
    is_active_ = false;
    renewal_.reset();
    expiry_.reset();
  }

  Table& table_;
  const std::string key_;
  const LockOptions options_;
  std::unique_ptr<net::ThreadScheduler> own_clock_;  ///< only if the table has no timers
  Scheduler* const clock_;
  const std::string value_;
  std::atomic<bool> is_active_ = false;
  std::atomic<Instant> safe_until_{};

  /// Guards the members below. Recursive, because a table may answer inside the call, and `on_lost` may release.
  std::recursive_mutex mutex_;
  bool may_have_entry_ = false;
  std::unique_ptr<Scheduler::Timer> renewal_;
  std::unique_ptr<Scheduler::Timer> expiry_;
};

bool Lock::acquire(Table& table, std::string_view key, LockOptions options) {
  if (options.ttl < kShortestLockTtl || options.ttl > base::kLongestTime) {
    throw std::invalid_argument(fmt::format("a lock's TTL cannot be {} ms; it must be from {} ms to a year",
                                            options.ttl.count(), kShortestLockTtl.count()));
  }
  const milliseconds wait = options.wait.value_or(milliseconds(0));
  holder_ = std::make_shared<Holder>(table, key, std::move(options));
  token_ = holder_->acquire(wait);
  return token_ != 0;
}

Lock::Lock(Table& table, std::string_view key, LockOptions options) {
  if (!options.wait) options.wait = base::kLongestTime;
  if (!acquire(table, key, std::move(options)))
    throw std::system_error(Errc::conflict, fmt::format("another holder has the lock \"{}\"", key));
}

std::optional<Lock> Lock::try_acquire(Table& table, std::string_view key, LockOptions options) {
  Lock lock;
  if (!lock.acquire(table, key, std::move(options))) return std::nullopt;
  return lock;
}

Lock::~Lock() {
  release();
  if (holder_) holder_->end_own_thread();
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
  if (holder_) holder_->release();
}

}  // namespace dht
