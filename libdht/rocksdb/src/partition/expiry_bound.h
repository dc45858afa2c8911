// ExpiryBound: the times at which entries of a partition may expire, and the range that the next search must read.
//
// Each renewal of an entry leaves a deletion marker among the expiry keys, and a search must step over every marker in
// its range. So a search reads only times for which an entry was written since the last search passed them. And while
// entries keep expiring, it looks only a little ahead.
//
// Thread rule: `next_ms` may be called from any thread. The owner calls the other methods under its lock. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>

#include <dht/storage.h>

namespace dht::rocks {

class ExpiryBound {
 public:
  static constexpr std::uint64_t kNever = PartitionStorage::kNeverExpires;

  struct Range {
    std::uint64_t from_ms = 0;
    std::uint64_t to_ms = 0;  ///< not included
  };

  explicit ExpiryBound(bool has_entries) noexcept : next_ms_(has_entries ? 0 : kNever) {
    if (has_entries) times_.add({0, kNever});
  }

  /// No entry expires before this time.
  std::uint64_t next_ms() const noexcept { return next_ms_.load(std::memory_order_relaxed); }

  /// Call it after a write, for each written entry that expires.
  void note_write(std::uint64_t expiry_ms) noexcept {
    if (expiry_ms == kNever) return;
    times_.add({expiry_ms, expiry_ms + 1});
    if (searches_ > 0) written_.add({expiry_ms, expiry_ms + 1});
    if (expiry_ms < next_ms()) next_ms_ = expiry_ms;
  }
  void note_drop() noexcept {
    times_ = {};
    next_ms_ = kNever;
  }

  /// Returns the range to read for the entries that expire at `up_to_ms` or earlier. Call `end_search` afterwards.
  Range begin_search(std::uint64_t up_to_ms) noexcept {
    if (searches_++ == 0) written_ = {};
    Range due{next_ms(), next_ms()};
    for (const Range& range : times_.ranges()) {
      if (range.from_ms <= up_to_ms) due.to_ms = range.to_ms;
    }
    const bool is_unlimited = lookahead_ms_ > kLongestLookaheadMs || up_to_ms > kNever - lookahead_ms_;
    is_limited_ = !is_unlimited && up_to_ms + lookahead_ms_ < due.to_ms;
    return {due.from_ms, is_limited_ ? up_to_ms + lookahead_ms_ : due.to_ms};
  }
  /// `first_ms` is the first expiry in the range, or the end of the range. `has_found` is true if that entry is due.
  void end_search(std::uint64_t first_ms, bool has_found) noexcept {
    --searches_;
    times_.remove_before(first_ms);
    for (const Range& range : written_.ranges())
      times_.add(range);
    next_ms_ = times_.ranges().empty() ? kNever : times_.ranges().front().from_ms;
    if (is_limited_) lookahead_ms_ = std::min(kGrowth * lookahead_ms_, kLongestLookaheadMs + 1);
    if (has_found) lookahead_ms_ = kShortestLookaheadMs;
  }

 private:
  /// A few sorted ranges that cover all added times. If there are too many, the smallest gap is covered, too.
  class Times {
   public:
    std::span<const Range> ranges() const noexcept { return std::span(ranges_).first(size_); }

    void add(Range added) noexcept {
      std::size_t at = size_++;
      for (; at > 0 && ranges_[at - 1].from_ms > added.from_ms; --at)
        ranges_[at] = ranges_[at - 1];
      ranges_[at] = added;
      while (size_ > 1) {
        std::size_t best = 0;
        for (std::size_t i = 1; i + 1 < size_; ++i)
          best = gap_after(i) < gap_after(best) ? i : best;
        if (gap_after(best) > 0 && size_ < ranges_.size()) break;
        ranges_[best].to_ms = std::max(ranges_[best].to_ms, ranges_[best + 1].to_ms);
        remove(best + 1);
      }
    }
    void remove_before(std::uint64_t time_ms) noexcept {
      while (size_ > 0 && ranges_[0].to_ms <= time_ms)
        remove(0);
      ranges_[0].from_ms = std::max(ranges_[0].from_ms, time_ms);
    }

   private:
    std::uint64_t gap_after(std::size_t i) const noexcept {
      return ranges_[i + 1].from_ms - std::min(ranges_[i + 1].from_ms, ranges_[i].to_ms);
    }
    void remove(std::size_t at) noexcept {
      for (--size_; at < size_; ++at)
        ranges_[at] = ranges_[at + 1];
    }

    std::array<Range, 7> ranges_{};  ///< the last one is used only inside `add`
    std::size_t size_ = 0;
  };

  static constexpr std::uint64_t kShortestLookaheadMs = 1000;
  static constexpr std::uint64_t kLongestLookaheadMs = std::uint64_t{3600} * 1000;
  static constexpr std::uint64_t kGrowth = 4;

  std::atomic<std::uint64_t> next_ms_;
  Times times_;
  Times written_;  ///< what a running search may have missed
  std::uint64_t lookahead_ms_ = kLongestLookaheadMs + 1;
  bool is_limited_ = false;  ///< the lookahead has ended the range of the last search
  unsigned searches_ = 0;
};

}  // namespace dht::rocks
