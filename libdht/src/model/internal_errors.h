// The errors that a transaction gets only if it asks for them, by a flag of a step or by its TransactionExtras. They
// reach no program, and nothing was changed. Each has a code for which a transaction has no other use.
//
// Thread rule: constants.
#pragma once

#include <dht/error.h>

namespace dht::base {

/// See kTellsDoubt.
inline constexpr Errc kAbsenceUnknown = Errc::message_gap;
/// See kFailsIfFull.
inline constexpr Errc kValueIsFull = Errc::incompatible;
/// See kIsMerged.
inline constexpr Errc kKeyIsWatched = Errc::unchanged;
/// See `TransactionExtras::fails_if_locked`. The result names the step.
inline constexpr Errc kKeyIsLocked = Errc::would_deadlock;
/// One of `TransactionExtras::records` is of another term, or its caller has been told that it is absent.
inline constexpr Errc kRecordIsRefused = Errc::unreachable;

}  // namespace dht::base
