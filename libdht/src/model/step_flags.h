// Flags of a transaction step that only libdht and its server set. They travel in `TransactionStep::amount`, which only
// an `add` uses otherwise. A primary of release 0.7.0 knows the first two, each alone, and ignores other values.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>

#include <dht/transaction.h>

namespace dht::base {

/// For a put: the entry gets the expiry of the next step's key, if that key exists. Both must be in one partition.
inline constexpr std::int64_t kExpiryOfNextKey = INT64_MIN + 1;
/// For a read: the step's `value` is an encoded query (model/collection_query.h).
inline constexpr std::int64_t kReadHasQuery = INT64_MIN + 2;
/// For a step that only reads: if the key is absent, `StepResult::version` is an absence mark.
inline constexpr std::int64_t kMarksAbsence = INT64_MIN + 4;
/// For a read: `StepResult::ttl` is the entry's expiry in cluster time, but at most Ttl::kLongest. For a put: `ttl` is
/// such an expiry. So an expiry can move to another partition unchanged.
inline constexpr std::int64_t kAbsoluteExpiry = INT64_MIN + 8;
/// For a read: no backup answers it, so an answer shows that the primary is alive.
inline constexpr std::int64_t kAsksPrimary = INT64_MIN + 16;

constexpr bool has_flags(const TransactionStep& step) noexcept { return step.amount < INT64_MIN + 32; }
/// The step must be no `add`.
constexpr bool has_flag(const TransactionStep& step, std::int64_t flag) noexcept {
  return has_flags(step) && (step.amount & flag) == flag;
}
constexpr void add_flag(TransactionStep& step, std::int64_t flag) noexcept {
  step.amount = has_flags(step) ? step.amount | flag : flag;
}

/// An *absence mark* stands for the version of an absent key. `Precondition::matches(mark)` holds in a transaction only
/// if the key has been absent ever since. It may also fail after a failover, or after the erase of another key.
inline constexpr Version kAbsenceMarkBit = Version{1} << 63U;
constexpr bool is_absence_mark(Version version) noexcept { return version >= kAbsenceMarkBit; }

}  // namespace dht::base
