// The levels up to which copies may fill a member. The leader plans by them, and the receiver enforces them.
//
// - rebalance: 2.5 % below the level at which puts are refused.
// - repair: the same on disk. In memory it is the limit, so puts may then be refused.
// - rescue: until half of a disk's headroom is left, or 1.5 times the memory limit.
//
// A copy on a member that leaves, stops or is excluded does not count for the minimum, so its replacement may be a
// rescue. A cluster that evicts takes every copy, and makes room for it.
//
// Thread rule: pure functions.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include <dht/plan.h>
#include <dht/space.h>
#include <dht/storage.h>

#include "base/saturating.h"

namespace dht::cluster {

/// Why a copy is made, from the lowest level to the highest; see `Space`.
enum class CopyPurpose : std::uint8_t { rebalance, repair, rescue };
inline constexpr std::array kCopyPurposes{CopyPurpose::rebalance, CopyPurpose::repair, CopyPurpose::rescue};

constexpr std::uint64_t level_bytes(const Space& space, CopyPurpose purpose) noexcept {
  if (purpose == CopyPurpose::rebalance) return space.rebalance_level_bytes;
  return purpose == CopyPurpose::repair ? space.repair_level_bytes : space.rescue_level_bytes;
}

constexpr std::uint64_t room_bytes(const Space& space, CopyPurpose purpose) noexcept {
  const std::uint64_t level = level_bytes(space, purpose);
  return level == 0 ? kUnlimitedRoom : saturating_sub(level, space.used_bytes);
}

/// The gap is small, because a member that restarts in memory takes its copies back only up to this level.
constexpr std::uint64_t rebalance_level_below(std::uint64_t put_level_bytes) noexcept {
  return put_level_bytes - put_level_bytes / 40;
}

constexpr Space space_in_memory(std::uint64_t used_bytes, std::uint64_t put_level_bytes,
                                std::uint64_t limit_bytes) noexcept {
  return {.used_bytes = used_bytes,
          .total_bytes = limit_bytes,
          .put_level_bytes = put_level_bytes,
          .rebalance_level_bytes = rebalance_level_below(put_level_bytes),
          .repair_level_bytes = limit_bytes,
          .rescue_level_bytes = limit_bytes + std::min(limit_bytes / 2, kUnlimitedRoom - limit_bytes)};
}

constexpr Space space_on_disk(const DiskUsage& disk) noexcept {
  const std::uint64_t put_level = std::max<std::uint64_t>(disk.put_level_bytes, 1);  // zero would mean no limit
  return {.is_on_disk = true,
          .used_bytes = disk.used_bytes,
          .total_bytes = disk.total_bytes,
          .put_level_bytes = put_level,
          .rebalance_level_bytes = rebalance_level_below(put_level),
          .repair_level_bytes = rebalance_level_below(put_level),
          .rescue_level_bytes = std::max(disk.most_bytes, put_level)};
}

}  // namespace dht::cluster
