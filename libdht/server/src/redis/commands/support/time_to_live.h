// Converts the times in commands into times to live. A Unix time is compared with this node's wall clock.
//
// Thread rule: the functions keep no state.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

#include "redis/command.h"

namespace dhtd::redis {

struct TimeUnit {
  std::int64_t ms = 1;
  bool is_since_1970 = false;

  bool operator==(const TimeUnit&) const = default;
};
inline constexpr TimeUnit kSeconds{1000, false};
inline constexpr TimeUnit kMilliseconds{1, false};
inline constexpr TimeUnit kUnixSeconds{1000, true};
inline constexpr TimeUnit kUnixMilliseconds{1, true};

/// Returns the unit of the option EX, PX, EXAT or PXAT; nullopt for any other word.
std::optional<TimeUnit> unit_of_option(std::string_view option) noexcept;

/// Returns the time that is left: from zero, if the time is over, to `Ttl::kLongest`. Throws CommandError if the
/// argument is no integer or is too large.
std::chrono::milliseconds time_left(const KeyCall& call, std::string_view argument, TimeUnit unit);
/// The same, but the argument must be above zero, as in SET. A Unix time in the past still gives zero.
std::chrono::milliseconds time_left_of_positive(const KeyCall& call, std::string_view argument, TimeUnit unit);

/// Returns the step that ends an entry after `time`, or at once if `time` is zero. It is skipped if the key is absent.
Step end_after(std::string_view key, std::chrono::milliseconds time);
/// Returns the step that removes the end of an entry. It is skipped if there is no end.
Step remove_end(std::string_view key);
/// Returns the answer of PTTL: milliseconds, -1 if the entry does not end, -2 if the key is absent.
std::int64_t pttl_of(const dht::StepResult& result) noexcept;

}  // namespace dhtd::redis
