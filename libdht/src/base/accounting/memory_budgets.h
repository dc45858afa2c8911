// The memory budgets of a node. The parts that enforce them and the server's sum of all
// budgets (config/container_limits.h) take the sizes from here.
//
// Thread rule: plain values and functions.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace dht::base {

struct WatchBudgets {
  std::uint64_t journal_bytes = 0;  ///< recent changes of this node's copies
  std::uint64_t buffer_bytes = 0;   ///< recent changes for this node's watchers
  std::uint64_t feed_bytes = 0;     ///< the prefixes that this node watches, in all their partitions
};

/// `max_memory_bytes` is zero if there is no limit.
constexpr WatchBudgets watch_budgets(std::uint64_t history_bytes, std::uint64_t max_memory_bytes) noexcept {
  const std::uint64_t memory = max_memory_bytes == 0 ? UINT64_MAX : max_memory_bytes;
  const std::uint64_t journal = std::min(history_bytes, memory / 10);
  return {journal, journal / 4, std::min(std::uint64_t{256} << 20U, memory / 4)};
}

constexpr std::uint64_t write_record_budget(std::uint64_t wanted_bytes, std::uint64_t max_memory_bytes) noexcept {
  return max_memory_bytes == 0 ? wanted_bytes : std::min(wanted_bytes, max_memory_bytes / 50);
}

/// Some limits of a partition are sized for a table of 1,024 partitions. With fewer partitions they grow by this
/// factor, so that the table as a whole keeps its limit. The factor is bounded, because they also bound the work under
/// a partition's lock.
constexpr std::size_t partition_limit_factor(std::uint32_t partitions) noexcept {
  return std::clamp<std::size_t>(1024 / partitions, 1, 8);
}

/// The keys that were erased lately, for WATCH of an absent key.
constexpr std::uint64_t erase_history_budget(std::uint64_t max_memory_bytes) noexcept {
  return write_record_budget(std::uint64_t{16} << 20U, max_memory_bytes) / 4;
}

/// The limits of `RocksdbOptions::write_buffer_bytes`. The log of three large buffers must be replayed within the
/// patience of the other members.
inline constexpr std::uint64_t kUsualWriteBufferBytes = std::uint64_t{32} << 20U;
inline constexpr std::uint64_t kLargestWriteBufferBytes = std::uint64_t{256} << 20U;
constexpr bool is_write_buffer_size(std::uint64_t bytes) noexcept {
  return bytes == 0 || (bytes >= kUsualWriteBufferBytes && bytes <= kLargestWriteBufferBytes);
}

/// The entries that all running scripts have read.
inline constexpr std::size_t kScriptEntriesBytes = std::size_t{128} << 20U;
/// Their changes, which are kept until the commit.
inline constexpr std::size_t kScriptChangesBytes = std::size_t{32} << 20U;
inline constexpr std::size_t kScriptCacheBytes = std::size_t{16} << 20U;
inline constexpr std::size_t kQuickScriptBytes = std::size_t{8} << 20U;
constexpr std::size_t slow_script_bytes(std::size_t max_value_bytes) noexcept {
  return std::max(std::size_t{64} << 20U, 4 * max_value_bytes);
}
/// One more thread runs the slow scripts.
constexpr unsigned quick_script_threads(unsigned serving_threads) noexcept { return (serving_threads + 1) / 2; }

}  // namespace dht::base
