#include "support/storm_locks.h"

#include <algorithm>

#include <fmt/format.h>

namespace dht::integration {
namespace {

using testing::in_seconds;
using testing::Operation;

constexpr std::size_t kLocks = 16;
/// A holder is certain for longer than a failover takes.
constexpr std::chrono::milliseconds kLockTtl = kClusterTimeSkew + 2500ms;
constexpr std::uint64_t kLongestHoldMs = 100;
constexpr std::uint64_t kAbandonOneIn = 16;

constexpr const char* kLockGranted = "locks granted";
constexpr const char* kLockRefused = "locks refused";
constexpr const char* kLockReleased = "locks released";
constexpr const char* kLockTakenOver = "locks granted after being abandoned";

}  // namespace

StormLocks::StormLocks() : StormWorkload({kLockGranted, kLockRefused, kLockReleased, kLockTakenOver}) {}

WorkloadRequest StormLocks::step(const WorkloadTurn& turn) {
  const std::string key = fmt::format("{}lock{}", kWorkloadPrefix, turn.random() % kLocks);
  const auto holder = begin_release(key, turn.clock);
  return holder ? release(turn, key, *holder) : acquire(turn, key);
}

std::optional<StormLocks::LockHolder> StormLocks::begin_release(const std::string& key, const StormClock& clock) {
  const std::lock_guard lock(mutex_);
  std::vector<LockHolder>& holders = holders_[key];
  if (holders.empty()) return std::nullopt;
  LockHolder& last = holders.back();
  if (last.release_sent != Operation::kNever || clock.now() < last.release_due) return std::nullopt;
  last.release_sent = clock.now();
  return last;
}

WorkloadRequest StormLocks::acquire(const WorkloadTurn& turn, const std::string& key) {
  Operation put{.kind = Operation::Kind::put, .value = "held", .precondition = Precondition::absent(), .ttl = kLockTtl};
  const Exchange result = exchange(turn.http, key, turn.clock, put);
  if (put.outcome == Operation::Outcome::precondition_failed) count(kLockRefused);
  if (put.outcome == Operation::Outcome::done) {
    const std::chrono::milliseconds hold(turn.random() % kLongestHoldMs);
    const bool abandons = turn.random() % kAbandonOneIn == 0;
    const std::lock_guard lock(mutex_);
    std::vector<LockHolder>& holders = holders_[key];
    count(kLockGranted);
    if (!holders.empty() && holders.back().release_due == Operation::kNever) count(kLockTakenOver);
    holders.push_back({.token = put.version,
                       .asked = put.invoked,
                       .granted = put.returned,
                       .earliest_end = put.invoked + (kLockTtl - kClusterTimeSkew),
                       .release_due = abandons ? Operation::kNever : put.returned + hold});
  }
  return {"lock acquire", key, result};
}

WorkloadRequest StormLocks::release(const WorkloadTurn& turn, const std::string& key, const LockHolder& holder) {
  Operation erase{.kind = Operation::Kind::erase, .precondition = Precondition::matches(holder.token)};
  const Exchange result = exchange(turn.http, key, turn.clock, erase);
  if (erase.outcome == Operation::Outcome::done) count(kLockReleased);
  if (erase.outcome == Operation::Outcome::precondition_failed && erase.returned < holder.earliest_end)
    report(fmt::format("{}: the release of token {} is refused at {} s, but the lock lasts until {} s", key,
                       holder.token, in_seconds(erase.returned), in_seconds(holder.earliest_end)));
  return {"lock release", key, result};
}

void StormLocks::finish(WholeCluster&, const StormClock&) {
  for (auto& [key, holders] : holders_) {
    // Answers may arrive in another order than the grants. So all pairs are compared, in the order of their tokens.
    std::ranges::sort(holders, {}, &LockHolder::token);
    for (std::size_t second = 1; second < holders.size(); ++second)
      for (std::size_t first = 0; first < second; ++first)
        check_succession(key, holders[first], holders[second]);
  }
}

void StormLocks::check_succession(const std::string& key, const LockHolder& first, const LockHolder& second) {
  const Instant certain_until = std::min(first.earliest_end, first.release_sent);
  if (second.token == first.token || second.granted < first.asked)
    report(fmt::format("{}: the fencing token does not grow: {} at {} s, {} at {} s", key, second.token,
                       in_seconds(second.granted), first.token, in_seconds(first.granted)));
  else if (second.granted < certain_until)
    report(fmt::format("{} is held twice: with token {} until {} s, and with token {} from {} s", key, first.token,
                       in_seconds(certain_until), second.token, in_seconds(second.granted)));
}

}  // namespace dht::integration
