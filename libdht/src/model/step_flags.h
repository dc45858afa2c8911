// The bits of `TransactionStep::flags`. request/transact.h says how they travel.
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
/// For a put: the value is a collection, which may be stored as a tree, and so may exceed the limit of a value.
inline constexpr std::uint8_t kIsLoad = kReadHasQuery;
/// For a step that only reads: if the key is absent, `StepResult::version` is an absence mark.
inline constexpr std::uint8_t kMarksAbsence = 4;
/// For a read: `StepResult::ttl` is the entry's expiry in cluster time, but at most Ttl::kLongest. For a put: `ttl` is
/// such an expiry. So an expiry can move to another partition unchanged.
inline constexpr std::uint8_t kAbsoluteExpiry = 8;
/// For an edit that erases its entry: `StepResult::ttl` is the time that the entry had left.
inline constexpr std::uint8_t kTellsFormerTtl = kAbsoluteExpiry;
/// For a read: no backup answers it, so an answer shows that the primary is alive.
inline constexpr std::uint8_t kAsksPrimary = 16;
/// The flags so far. An `add` has none of them. The further ones need kSharedKeysProtocol.
inline constexpr std::uint8_t kBaseStepFlags = 31;
/// For an edit that `skips`: a value above the limit fails the transaction all the same, with kValueIsFull.
inline constexpr std::uint8_t kFailsIfFull = 32;
/// The step has the changes of several callers, so it fails with kKeyIsWatched if each of them must give an event.
inline constexpr std::uint8_t kIsMerged = 64;
/// For a condition with an absence mark: if the partition cannot judge it, the step fails with kAbsenceUnknown.
inline constexpr std::uint8_t kTellsDoubt = 128;
inline constexpr std::uint8_t kSharedKeysFlags = kFailsIfFull | kIsMerged | kTellsDoubt;

constexpr bool has_flag(const TransactionStep& step, std::uint8_t flag) noexcept { return (step.flags & flag) != 0; }

constexpr bool is_load(const TransactionStep& step) noexcept {
  return has_flag(step, kIsLoad) && step.action == TransactionStep::Action::put;
}

/// True if the step has a field or a flag that needs kSharedKeysProtocol.
constexpr bool has_extras(const TransactionStep& step) noexcept {
  return step.member != 0 || !step.events.empty() || has_flag(step, kSharedKeysFlags);
}

constexpr void drop_extras(TransactionStep& step) noexcept {
  step.flags &= kBaseStepFlags;
  step.member = 0;
  step.events = {};
}

/// An *absence mark* stands for the version of an absent key. `Precondition::matches(mark)` holds in a transaction only
/// if the key has been absent ever since. It also fails if the partition no longer knows (replica/erase_history.h).
inline constexpr Version kAbsenceMarkBit = Version{1} << 63U;
constexpr bool is_absence_mark(Version version) noexcept { return version >= kAbsenceMarkBit; }

}  // namespace dht::base
