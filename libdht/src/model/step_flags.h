// The bits of `TransactionStep::flags`. An `add` has none, because they travel in its `amount` (request/transact.h).
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>

#include <dht/transaction.h>

namespace dht::base {

/// For a put: the entry gets the expiry of the next step's key, if that key exists. Both must be in one partition.
inline constexpr std::uint8_t kExpiryOfNextKey = 1;
/// For a read: the step's `value` is an encoded query (model/collection_query.h).
inline constexpr std::uint8_t kReadHasQuery = 2;
/// For a step that only reads: if the key is absent, `StepResult::version` is an absence mark.
inline constexpr std::uint8_t kMarksAbsence = 4;
/// For a read: `StepResult::ttl` is the entry's expiry in cluster time, but at most Ttl::kLongest. For a put: `ttl` is
/// such an expiry. So an expiry can move to another partition unchanged.
inline constexpr std::uint8_t kAbsoluteExpiry = 8;
/// For a read: no backup answers it, so an answer shows that the primary is alive.
inline constexpr std::uint8_t kAsksPrimary = 16;
inline constexpr std::uint8_t kAllStepFlags = 31;

constexpr bool has_flag(const TransactionStep& step, std::uint8_t flag) noexcept { return (step.flags & flag) != 0; }

/// An *absence mark* stands for the version of an absent key. `Precondition::matches(mark)` holds in a transaction only
/// if the key has been absent ever since. It may also fail after a failover, or after the erase of another key.
inline constexpr Version kAbsenceMarkBit = Version{1} << 63U;
constexpr bool is_absence_mark(Version version) noexcept { return version >= kAbsenceMarkBit; }

}  // namespace dht::base
