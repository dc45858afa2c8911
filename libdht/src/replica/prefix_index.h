// PrefixIndex: the places of one replica's keys that have an indexed prefix (`NodeOptions::index_prefixes`). It lets a
// listing skip all other entries. Pure logic, and only in memory.
//
// What must hold: a ready index has every key with an indexed prefix. It may have more.
//
// Thread rule: a PrefixIndex is guarded by the replica's lock. IndexContext is shared by all threads.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/storage.h>

namespace dht::replica {

/// A partition with more indexed keys gives its index up. See `IndexContext::max_keys`.
inline constexpr std::size_t kMostKeysOfIndex = 4096;

/// What the indexes of a node share.
struct IndexContext {
  bool covers(std::string_view key_or_prefix) const noexcept;

  const std::vector<std::string>& prefixes;
  std::atomic<std::uint64_t>& used_bytes;
  const std::size_t max_keys = kMostKeysOfIndex;  ///< of one partition; more in a table with few partitions
  std::atomic<std::size_t> unfilled = 0;          ///< the indexes that wait for `PrefixIndex::fill`
  std::atomic<bool> has_given_up = false;
};

class PrefixIndex {
 public:
  PrefixIndex(IndexContext& context, std::uint64_t scan_seed, bool has_entries);
  ~PrefixIndex();
  PrefixIndex(const PrefixIndex&) = delete;
  PrefixIndex& operator=(const PrefixIndex&) = delete;

  /// Call these when the storage has taken the call.
  void note(std::span<const StorageChange> changes);
  void note_drop() noexcept;

  /// Where the next scan for `fill` begins; nullopt if none is needed.
  std::optional<ScanCursor> unfilled_from() const noexcept {
    return state_ == State::filling ? std::optional(fill_from_) : std::nullopt;
  }
  void fill(const ScanChunk& chunk);

  /// True if `next` may be used, and is faster than a scan of all `entries`.
  bool serves(std::string_view prefix, std::uint64_t entries) const noexcept;
  /// The first place from `from` on at which a key with the prefix may be, or `kScanEnd`.
  ScanCursor next(std::string_view prefix, ScanCursor from) const;

 private:
  enum class State : std::uint8_t { ready, filling, given_up };

  void add(std::string_view key);
  void reset(State state) noexcept;
  void set_state(State state) noexcept;

  IndexContext& context_;
  const std::uint64_t scan_seed_;
  State state_ = State::ready;
  ScanCursor fill_from_ = 0;
  std::set<std::pair<ScanCursor, std::string>> keys_;
  std::uint64_t bytes_ = 0;
};

}  // namespace dht::replica
