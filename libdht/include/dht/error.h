// Errc: the error codes of libdht. Each code tells whether the request was carried out.
//
// Thread rule: everything here may be used from any thread.
#pragma once

#include <format>
#include <string>
#include <string_view>
#include <system_error>

namespace dht {

enum class Errc {
  /// The request was not carried out: there was no primary, no answer came in time, or a node refused. The request may
  /// be sent again.
  not_applied = 1,
  /// The write may have been applied, or may still be applied later: it was in flight when the connection broke, the
  /// deadline passed or the caller cancelled it. Retry only with a condition on the version of an existing entry.
  outcome_unknown,
  /// The write's precondition did not hold; nothing was changed.
  precondition_failed,
  /// The key, value or message is larger than allowed; nothing was changed.
  too_large,
  /// Refused before any work because too many requests are under way; nothing was changed.
  overloaded,
  /// The operation was cancelled before anything was done.
  cancelled,
  /// The node, transport or scheduler has been stopped; nothing was changed.
  stopped,
  /// Another operation prevents this one (a leave during a join), or the name is taken; nothing was changed.
  conflict,
  /// The other node speaks another version of the protocol, or its cluster has other fixed settings; nothing was
  /// changed.
  incompatible,
  /// An argument is invalid (an empty key, a malformed address); nothing was changed.
  invalid_argument,
  /// None of the named peers answered as a node of a cluster; nothing was changed.
  unreachable,
  /// Bytes that were received or stored are malformed.
  corrupt,
  /// The primary or a backup of the entry has reached its memory limit, or its disk is full; nothing was changed. Reads
  /// and erases still work.
  out_of_memory,
  /// The call would block a thread that may have to deliver the answer, for example inside a handler; nothing was
  /// changed.
  would_deadlock,
  /// The node has no cluster yet, and is looking for one; nothing was changed. The request may be sent again.
  no_cluster,
  /// A read that waits for a change has waited for its whole time: the entry still has the version that the caller
  /// knows.
  unchanged,
  /// A transaction was refused because its keys are in different hash slots or partitions; nothing was changed. Only
  /// a member of release 0.8.0 in a cluster below protocol version 6 does that. Keys with the same {tag} share a slot.
  different_slots,
  /// The value is not a decimal integer of 64 bits, so nothing can be added to it; nothing was changed.
  not_an_integer,
  /// The sum does not fit into 64 bits; nothing was changed.
  out_of_range,
  /// The caller may not do this, or two nodes do not trust each other (dht/security.h); nothing was changed.
  access_denied,
  /// The value is a string, a hash or a set, and the operation needs another of these; nothing was changed.
  wrong_type,
  /// A subscription has ended, because it may have missed a message (dht/subscription.h).
  message_gap,
  /// An import has stored only a part of this hash, set or sorted set; nothing was changed. Puts and erases still work.
  incomplete,
};
/// The last error code. Nodes send each other these codes as numbers, so add new codes only at the end.
inline constexpr Errc kLastErrc = Errc::incomplete;

/// Returns the category of these error codes, named "dht".
const std::error_category& error_category() noexcept;

inline std::error_code make_error_code(Errc code) noexcept { return {static_cast<int>(code), error_category()}; }

/// An error code, with a sentence for people: what happened, what was kept, what to do. No error code means success.
struct Status {
  std::error_code code;
  std::string message;

  explicit operator bool() const noexcept { return static_cast<bool>(code); }  ///< True if there is an error.
  /// Compares `code`, as in `status == Errc::stopped` or `status == std::errc::timed_out`.
  bool operator==(std::error_code other) const noexcept { return code == other; }
  bool operator==(std::error_condition other) const noexcept { return code == other; }
};

}  // namespace dht

template <>
struct std::is_error_code_enum<dht::Errc> : std::true_type {};

/// Gives the error's message.
template <>
struct std::formatter<dht::Errc> : std::formatter<std::string_view> {
  auto format(dht::Errc code, auto& context) const {
    return std::formatter<std::string_view>::format(dht::make_error_code(code).message(), context);
  }
};
