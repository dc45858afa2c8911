// backoff_delay: how long to wait after a failed attempt to connect.
//
// Thread rule: a pure function.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace dht::base {

/// Returns min * 2^(failures - 1), but at most `max`, minus a random part of up to half. So nodes that lost the same
/// peer at the same time do not all reconnect together. `failures` is the number of failures in a row, at least 1.
inline std::chrono::microseconds backoff_delay(std::uint32_t failures, std::chrono::microseconds min,
                                               std::chrono::microseconds max, std::uint64_t random) {
  constexpr std::uint32_t kMaxDoublings = 20;  // enough for any sensible `max`, and the product cannot overflow
  const auto full = std::min(min * (std::int64_t{1} << std::min(failures - 1, kMaxDoublings)), max);
  const auto half = full / 2;
  return full - std::chrono::microseconds(static_cast<std::int64_t>(random % (1 + std::uint64_t(half.count()))));
}

}  // namespace dht::base
