// The priority that a sender gives to work which has begun earlier: see `TransactionExtras::claim`.
//
// Thread rule: a pure function.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include <dht/scheduler.h>

#include "wire/transaction.h"

namespace dht::wire {

/// `number` tells the work of one millisecond apart. A home numbers its transactions from zero, so these take the upper
/// half.
inline std::uint64_t claim_priority(std::uint64_t cluster_ms, Duration age, std::uint64_t number) noexcept {
  constexpr std::uint64_t kHalf = priority_at(1) / 2;
  const auto age_ms = static_cast<std::uint64_t>(std::max(age, Duration{0}) / std::chrono::milliseconds(1));
  return priority_at(cluster_ms - std::min(cluster_ms, age_ms)) + kHalf + (number % kHalf);
}

}  // namespace dht::wire
