// Delays: where the time of a request went. RecentDelays: those of a client's last slow operations, from which a server
// explains a slow request. StorageScope: tells a handler that the storage was the last thing that it waited for.
//
// Thread rule: RecentDelays may be used from any thread. Each thread has its own StorageScope.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include <dht/scheduler.h>

#include "base/mutex.h"

namespace dht::base {

enum class DelayCause : std::uint8_t {
  queue,       ///< waiting for its turn on the client's node, or for a key that a transaction has locked
  forwarding,  ///< the way to the primary and back
  backup,
  disk,      ///< the primary's own
  failover,  ///< no primary served the partition
  work,      ///< the client's node was computing the answer
};
inline constexpr auto kDelayCauseNames =
    std::to_array<std::string_view>({"queue", "forwarding", "backup", "disk", "failover", "work"});

/// Shorter delays are not noted.
inline constexpr std::chrono::milliseconds kShortestDelay{1};

struct Delays {
  std::array<Duration, kDelayCauseNames.size()> parts{};

  Duration& operator[](DelayCause cause) noexcept { return parts[static_cast<std::size_t>(cause)]; }
  Duration operator[](DelayCause cause) const noexcept { return parts[static_cast<std::size_t>(cause)]; }
};

class RecentDelays {
 public:
  void add(Instant began, Instant ended, const Delays& delays) {
    const Lock lock(mutex_);
    recent_[count_++ % recent_.size()] = {began, ended, delays};
  }

  /// Divides the time of a request. Of operations that ran side by side, the one that ended last counts. The time that
  /// no operation explains goes to `rest`.
  Delays explain(Instant began, Instant ended, DelayCause rest) {
    Delays sum;
    sum[rest] = ended - began;
    const Lock lock(mutex_);
    for (std::size_t age = 1; age <= recent_.size() && age <= count_; ++age) {
      const Delayed& operation = recent_[(count_ - age) % recent_.size()];
      if (operation.began < began || operation.ended > ended) continue;
      for (std::size_t i = 0; i < sum.parts.size(); ++i)
        sum.parts[i] += operation.delays.parts[i];
      sum[rest] -= operation.ended - operation.began;
      ended = operation.began;
    }
    return sum;
  }

 private:
  struct Delayed {
    Instant began{};
    Instant ended{};
    Delays delays{};
  };

  Mutex mutex_;
  std::array<Delayed, 4> recent_ DHT_GUARDED_BY(mutex_){};
  std::size_t count_ DHT_GUARDED_BY(mutex_) = 0;
};

class StorageScope {
 public:
  StorageScope() noexcept : was_inside_(std::exchange(is_inside_, true)) {}
  ~StorageScope() { is_inside_ = was_inside_; }
  StorageScope(const StorageScope&) = delete;
  StorageScope& operator=(const StorageScope&) = delete;

  /// Why the answer that a primary gives on this thread is late. A write waits for the disk and the backups together.
  static DelayCause cause_of_wait() noexcept { return is_inside_ ? DelayCause::disk : DelayCause::backup; }

 private:
  static inline constinit thread_local bool is_inside_ = false;  // NOLINT(readability-identifier-naming)
  const bool was_inside_;
};

}  // namespace dht::base
