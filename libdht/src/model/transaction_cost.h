// The limit for the values that a transaction over several partitions reads and writes. The size of the steps does not
// bound them, because a step of a few bytes can make or rewrite a value of the largest size.
//
// Thread rule: pure functions.
#pragma once

#include <algorithm>
#include <cstddef>
#include <span>

#include <dht/transaction.h>

#include "model/transaction_run.h"

namespace dht::base {

/// A vote has only the sum of the bytes read and written, so the limit has room for kMaxTotalTransactionBytes of each.
inline constexpr std::size_t kMaxTotalTouchedBytes = 2 * kMaxTotalTransactionBytes;

/// What the steps of one partition count towards kMaxTotalTouchedBytes. Steps that only read keep only their result.
inline std::size_t counted_bytes(std::span<const TransactionStep> steps, const TransactionResult& result) noexcept {
  const std::size_t result_bytes = value_bytes_in(result);
  return only_reads(steps) ? result_bytes : std::max(result.touched_bytes, result_bytes);
}

}  // namespace dht::base
