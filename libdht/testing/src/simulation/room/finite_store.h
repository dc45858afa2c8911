// FiniteStore: the size of one member's memory or disk, and how much of it is used. It outlives the member's processes.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include <dht/testing/cluster.h>

namespace dht::testing::simulation {

struct FiniteStore {
  enum class Kind : std::uint8_t {
    memory,
    disk,
    opaque_disk,  ///< tells only `Storage::is_full`, as a user's storage may
  };
  static constexpr std::uint64_t kAmpleBytes = std::uint64_t{1} << 30U;

  Kind kind = Kind::memory;
  std::uint64_t limit_bytes = kAmpleBytes;  ///< the memory limit, or the level at which a disk is full
  std::uint64_t reserve_bytes = 0;          ///< a disk fails if it needs more than this above `most_bytes()`
  std::uint64_t cost_percent = 100;         ///< of `footprint_bytes`, so that the leader's estimates can be wrong
  std::uint64_t footprint = 0;              ///< of all entries

  bool is_disk() const noexcept { return kind != Kind::memory; }
  std::uint64_t used_bytes() const noexcept { return footprint * cost_percent / 100; }
  /// The level for last copies.
  std::uint64_t most_bytes() const noexcept { return limit_bytes + limit_bytes / (is_disk() ? 4 : 2); }
  bool is_above_rescue_level() const noexcept { return is_disk() && used_bytes() > most_bytes(); }
  bool is_overfilled() const noexcept { return is_disk() && used_bytes() > most_bytes() + reserve_bytes; }
};

struct StoreListeners {
  /// Called after changes that have added `bytes` to `FiniteStore::footprint`.
  Function<void(const StoredPartitionId&, std::span<const StorageChange>, std::uint64_t bytes)> on_growth;
  /// Called before a partition is dropped.
  Function<void(const StoredPartitionId&, std::string_view state)> on_drop;
};

/// Wraps the storage of the process, and sets its memory limit. An overfilled disk fails all further changes.
void use_finite_store(const NewProcess& process, FiniteStore& store, StoreListeners listeners);

}  // namespace dht::testing::simulation
