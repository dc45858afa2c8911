// ScanMeter: notices a listing that reads a thousand times more entries than it returns, so that the node can advise an
// index once.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <dht/storage.h>

#include "base/mutex.h"

namespace dht::replica {

class ScanMeter {
 public:
  void note(std::string_view prefix, PartitionId partition, ScanCursor from, const ScanChunk& chunk) {
    if (prefix.empty() || (chunk.entries.empty() && chunk.skipped == 0) || has_found_) return;
    const std::size_t hash = std::hash<std::string_view>()(prefix);
    const base::Lock lock(mutex_);
    Listing& listing = listings_[hash % listings_.size()];
    if (listing.hash != hash || (listing.first == partition && from == 0)) listing = {hash, partition};
    listing.read += chunk.entries.size() + chunk.skipped;
    listing.returned += static_cast<std::uint64_t>(
        std::ranges::count_if(chunk.entries, [prefix](const auto& found) { return found.key.starts_with(prefix); }));
    if (listing.read < kWasteFactor * std::max(listing.returned, kLeastReturned) || has_found_.exchange(true)) return;
    // The rest of a prefix may be a secret, such as a session's id.
    found_ = prefix.substr(0, prefix.substr(0, kLongestShownBytes).find_first_of("/:") + 1);
  }
  /// Returns the first part of the wasteful prefix, which may be empty. Returns it only once.
  std::optional<std::string> take_found() {
    if (!has_found_) return std::nullopt;
    const base::Lock lock(mutex_);
    return std::exchange(found_, std::nullopt);
  }

 private:
  static constexpr std::uint64_t kWasteFactor = 1000;
  static constexpr std::uint64_t kLeastReturned = 20;
  static constexpr std::size_t kLongestShownBytes = 32;

  struct Listing {
    std::size_t hash = 0;
    PartitionId first = 0;
    std::uint64_t read = 0;
    std::uint64_t returned = 0;
  };

  std::atomic<bool> has_found_ = false;
  base::Mutex mutex_;
  std::array<Listing, 16> listings_ DHT_GUARDED_BY(mutex_){};
  std::optional<std::string> found_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::replica
