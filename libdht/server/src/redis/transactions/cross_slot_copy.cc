#include "redis/transactions/cross_slot_copy.h"

#include <algorithm>
#include <chrono>

#include "base/borrowed_steps.h"
#include "model/transaction_run.h"

namespace dhtd::redis {
namespace {

/// A read that took longer has waited, as in a failover, and its TTL is younger than the request.
constexpr std::chrono::milliseconds kLongestRoundTrip{50};

std::chrono::milliseconds whole_ms(dht::Instant instant) {
  return std::chrono::floor<std::chrono::milliseconds>(instant.since_start);
}

}  // namespace

/// The time since the read was sent is about the time between its arrival and that of the write. Counting the ticks of
/// milliseconds keeps the mean exact, so the expiry does not drift with each rename.
dht::TransactionStep CrossSlotCopy::ReadEntry::storing_step(std::string_view key, dht::Version replaced,
                                                            dht::Instant now) const {
  const dht::Precondition unchanged = dht::base::has_version(replaced);
  if (!read.value) return dht::borrowed::erase(key, unchanged);
  dht::Ttl ttl;
  if (read.ttl) {
    const std::chrono::milliseconds left = *read.ttl - (whole_ms(now) - whole_ms(ttl_origin));
    ttl = std::clamp(left, std::chrono::milliseconds(1), dht::Ttl::kLongest);
  }
  return dht::borrowed::put(key, read.value->view(), unchanged, ttl);
}

CrossSlotCopy::ReadEntry CrossSlotCopy::entry_of(dht::StepResult read, dht::Instant now) const {
  return {std::move(read), now - sent_at_ <= kLongestRoundTrip ? sent_at_ : now};
}

dht::TransactionStep CrossSlotCopy::step(dht::Instant now) {
  sent_at_ = now;
  switch (phase_) {
    case Phase::read_target:
      return request_.erases_source && request_.replaces_target ? dht::borrowed::read(request_.target)
                                                                : dht::TransactionStep{.key = request_.target};
    case Phase::read_source:
      return dht::borrowed::read(request_.source);
    case Phase::write_target:
      return source_.storing_step(request_.target, former_.read.version, now);
    case Phase::erase_source:
      return dht::borrowed::erase(request_.source, dht::base::has_version(source_.read.version));
    case Phase::restore_target:
      break;
  }
  return former_.storing_step(request_.target, written_, now);
}

std::optional<CrossSlotCopy::Outcome> CrossSlotCopy::take(std::error_code error, dht::StepResult result,
                                                          dht::Instant now) {
  const bool has_changed = error == dht::Errc::precondition_failed;
  if (error && !has_changed) {
    if (phase_ == Phase::restore_target) return Outcome::not_restored;
    // After an unknown outcome the source may be gone, so the target must keep its value.
    if (phase_ != Phase::erase_source || error == dht::Errc::outcome_unknown) return give_up(Outcome::failed, error);
    error_ = error;
  }
  switch (phase_) {
    case Phase::read_target:
      former_ = entry_of(std::move(result), now);
      return go_to(Phase::read_source);
    case Phase::read_source:
      if (!result.existed) return give_up(Outcome::no_source);
      if (former_.read.existed && !request_.replaces_target) return give_up(Outcome::target_exists);
      source_ = entry_of(std::move(result), now);
      return go_to(Phase::write_target);
    case Phase::write_target:
      if (has_changed) return start_over(now);
      written_ = result.version;
      return request_.erases_source ? go_to(Phase::erase_source) : Outcome::done;
    case Phase::erase_source:
      return error ? go_to(Phase::restore_target) : Outcome::done;
    case Phase::restore_target:
      break;
  }
  has_displaced_ |= has_changed && former_.read.existed && former_.read.value != source_.read.value;
  return error_ ? give_up(Outcome::failed, error_) : start_over(now);
}

std::optional<CrossSlotCopy::Outcome> CrossSlotCopy::go_to(Phase phase) noexcept {
  phase_ = phase;
  return std::nullopt;
}

std::optional<CrossSlotCopy::Outcome> CrossSlotCopy::start_over(dht::Instant now) {
  return now < request_.give_up_at ? go_to(Phase::read_target) : give_up(Outcome::failed, dht::Errc::conflict);
}

CrossSlotCopy::Outcome CrossSlotCopy::give_up(Outcome outcome, std::error_code error) noexcept {
  error_ = error;
  return has_displaced_ && error != dht::Errc::outcome_unknown ? Outcome::not_restored : outcome;
}

}  // namespace dhtd::redis
