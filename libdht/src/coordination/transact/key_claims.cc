#include "coordination/transact/key_claims.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <random>
#include <utility>

#include "model/hybrid_clock.h"
#include "table/time_budget.h"
#include "wire/claim_priority.h"

namespace dht::coordination {
namespace {

constexpr std::chrono::milliseconds kReleaseDeadline{250};

std::int64_t wall_ms_of(const Scheduler* clock) {
  if (clock != nullptr) return static_cast<std::int64_t>(clock->wall_ms());
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

}  // namespace

std::uint64_t random_of(Scheduler* clock) { return clock != nullptr ? clock->random() : std::random_device()(); }

KeyClaims::KeyClaims(Scheduler* clock, std::shared_ptr<base::ClaimHints> hints)
    : clock_(clock), hints_(std::move(hints)), began_(base::now_on(clock)) {}

std::uint64_t KeyClaims::priority_since(Instant time) const {
  const std::int64_t cluster_ms = std::max<std::int64_t>(wall_ms_of(clock_) - hints_->clock_lead.ms(), 0);
  return wire::claim_priority(static_cast<std::uint64_t>(cluster_ms), base::now_on(clock_) - time, random_of(clock_));
}

void KeyClaims::note_result(const TransactionResult& result) {
  const auto newest = std::ranges::max_element(result.steps, {}, &StepResult::version);
  if (newest == result.steps.end() || newest->version == 0) return;
  const auto written_ms = static_cast<std::int64_t>(newest->version / base::HybridClock::version_at(1));
  const std::int64_t lead_ms = wall_ms_of(clock_) - written_ms;
  const base::Lock lock(mutex_);
  lead_ms_ = std::min(lead_ms, lead_ms_.value_or(lead_ms));
  if (priority_ != 0) hints_->clock_lead.observe(*lead_ms_, base::now_on(clock_));
}

std::uint64_t KeyClaims::claim(std::span<const TransactionStep> reads) {
  const base::Lock lock(mutex_);
  if (is_refused_) return 0;
  if (priority_ == 0 && hints_->contended.has_key_of(reads, base::now_on(clock_))) priority_ = priority_since(began_);
  if (priority_ == 0) return 0;
  for (const TransactionStep& read : reads)
    keys_.emplace(read.key);
  priority_of_keys_ = priority_;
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

void KeyClaims::note_conflict(std::string_view lost_key) {
  hints_->contended.add(base::ContendedKeys::hash_of(lost_key), base::now_on(clock_));
  const base::Lock lock(mutex_);
  if (lead_ms_) hints_->clock_lead.observe(*lead_ms_, base::now_on(clock_));
  if (priority_ == 0) {
    priority_ = priority_since(began_);
  } else if (!std::exchange(has_yielded_, true)) {
    // With its old priority it would outdate the next holder's read, and that one the next, without an end.
    priority_ = priority_since(base::now_on(clock_));
  }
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
    options.extras.claim = priority_of_keys_;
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
