#include "coordination/transact/key_claims.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <random>
#include <utility>

#include "table/time_budget.h"
#include "wire/claim_priority.h"

namespace dht::coordination {
namespace {

constexpr std::chrono::milliseconds kReleaseDeadline{250};
/// A smaller lead of this machine's clock only costs a transaction some places in the queue.
constexpr std::uint64_t kHarmlessLead = wire::priority_at(250);

std::uint64_t wall_ms_of(const Scheduler* clock) {
  if (clock != nullptr) return clock->wall_ms();
  return static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1));
}

}  // namespace

std::uint64_t random_of(Scheduler* clock) { return clock != nullptr ? clock->random() : std::random_device()(); }

KeyClaims::KeyClaims(Scheduler* clock, std::shared_ptr<base::ContendedKeys> contended)
    : clock_(clock), contended_(std::move(contended)), began_(base::now_on(clock)) {}

std::uint64_t KeyClaims::priority_by_own_clock() const {
  return wire::claim_priority(wall_ms_of(clock_), base::now_on(clock_) - began_, random_of(clock_));
}

std::uint64_t KeyClaims::claim(std::span<const TransactionStep> reads) {
  const base::Lock lock(mutex_);
  if (is_refused_) return 0;
  if (priority_ == 0 && contended_->has_key_of(reads, base::now_on(clock_))) priority_ = priority_by_own_clock();
  if (priority_ == 0) return 0;
  for (const TransactionStep& read : reads)
    keys_.emplace(read.key);
  return priority_;
}

std::uint64_t KeyClaims::priority() const {
  const base::Lock lock(mutex_);
  return is_refused_ ? 0 : priority_;
}

void KeyClaims::note_ended(std::span<const TransactionStep> steps) {
  const base::Lock lock(mutex_);
  for (const TransactionStep& step : steps) {
    if (const auto at = keys_.find(step.key); at != keys_.end()) keys_.erase(at);
  }
}

/// A client does not know the cluster's time. If its clock is ahead, all other writers seem to be older. But the
/// version of a busy key tells the time, because versions and priorities count the milliseconds in the same bits.
void KeyClaims::after_conflict(Table& table, std::string_view lost_key, Version newest, Function<void()> done) {
  contended_->add(base::ContendedKeys::hash_of(lost_key), base::now_on(clock_));
  const std::uint64_t former = priority();
  std::uint64_t next = former != 0 ? former : priority_by_own_clock();
  if (newest != 0 && newest + kHarmlessLead < next)
    next = wire::claim_priority(newest / wire::priority_at(1), {}, random_of(clock_));
  if (next == former) return done();
  release(table, [self = shared_from_this(), next, done = std::move(done)]() mutable {
    {
      const base::Lock lock(self->mutex_);
      self->priority_ = next;
    }
    done();
  });
}

bool KeyClaims::give_up() {
  const base::Lock lock(mutex_);
  return priority_ != 0 && !std::exchange(is_refused_, true);
}

/// Each key has a request of its own, because only the table knows which keys share a partition.
void KeyClaims::release(Table& table, Function<void()> done) {
  struct Release {
    Function<void()> done;
    std::atomic<std::size_t> unanswered;
  };
  std::set<std::string, std::less<>> keys;
  TransactionOptions options{.deadline = kReleaseDeadline, .extras = {.ends_claim = true}};
  {
    const base::Lock lock(mutex_);
    keys.swap(keys_);
    options.extras.claim = priority_;
  }
  if (keys.empty()) return done();
  const auto shared = std::make_shared<Release>(std::move(done), keys.size());
  for (const std::string& key : keys) {
    const TransactionStep read{.key = key};
    table.transact({&read, 1}, options, [shared](std::error_code, const TransactionResult&) {
      if (--shared->unanswered == 0) shared->done();
    });
  }
}

}  // namespace dht::coordination
