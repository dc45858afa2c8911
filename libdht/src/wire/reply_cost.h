// ReplyCost: what a request has cost its primary. It travels in `ReplyHeader::revision`, which has its own meaning
// only in a refusal.
//
// Thread rule: a plain value.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>

#include "base/accounting/delays.h"

namespace dht::wire {

struct ReplyCost {
  std::uint64_t touched_bytes = 0;  ///< only of a transaction that is done: `TransactionResult::touched_bytes`
  Duration wait{};
  base::DelayCause cause = base::DelayCause::backup;  ///< of the wait: one of `kCauses`

  /// From the lowest bit on: 32 bits for the bytes, 30 for the wait in microseconds, 2 for the cause.
  std::uint64_t pack() const noexcept {
    const auto wait_us =
        static_cast<std::uint64_t>(wait < base::kShortestDelay ? 0 : wait / std::chrono::microseconds(1));
    const auto code = static_cast<std::uint64_t>(std::ranges::find(kCauses, cause) - kCauses.begin());
    return std::min(touched_bytes, kMostBytes) | std::min(wait_us, kMostWaitUs) << 32U |
           (wait_us == 0 ? 0 : code) << 62U;
  }
  static ReplyCost unpack(std::uint64_t bits) noexcept {
    return {bits & kMostBytes, std::chrono::microseconds(bits >> 32U & kMostWaitUs), kCauses[bits >> 62U]};
  }

 private:
  static constexpr std::uint64_t kMostBytes = (std::uint64_t{1} << 32U) - 1;
  static constexpr std::uint64_t kMostWaitUs = (std::uint64_t{1} << 30U) - 1;
  static constexpr std::array kCauses{base::DelayCause::backup, base::DelayCause::disk, base::DelayCause::failover,
                                      base::DelayCause::queue};
};

}  // namespace dht::wire
