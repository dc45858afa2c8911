// PartitionWindow: lets a page ask consecutive partitions in parallel, and take their answers in order. The window
// doubles with each round trip in which partitions answer completely, and halves at each that does not. So a page of a
// large table asks one partition at a time, and wastes no work. Pure logic.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <optional>
#include <utility>

#include <dht/types.h>

namespace dht::node {

inline constexpr std::size_t kWidestWindow = 128;

/// The widest window for each of so many pages, which a node fills at the same time.
constexpr std::size_t window_share(std::size_t pages) noexcept {
  return std::clamp<std::size_t>(2 * kWidestWindow / std::max<std::size_t>(pages, 1), 1, kWidestWindow);
}

template <typename Answer>
class PartitionWindow {
 public:
  explicit PartitionWindow(std::size_t width = 1) noexcept : width_(width) {}

  /// Returns how far behind the first partition the next one to ask is; nullopt if answers must come first. `filled`
  /// is the part of the page that is full.
  std::optional<PartitionId> ask_next(std::size_t partitions_left, std::size_t widest, double filled) {
    if (!slots_.empty() && !slots_.front().is_asked) {
      slots_.front().is_asked = true;
      return 0;
    }
    width_ = std::min(width_, widest);
    // Ask no more partitions than the page will probably take.
    if (filled > 0) {
      const double needed = std::max(1.0, static_cast<double>(completed_) * (1 - filled) / filled);
      if (needed < static_cast<double>(width_)) width_ = static_cast<std::size_t>(needed);
    }
    if (slots_.size() >= std::min(width_, partitions_left)) return std::nullopt;
    slots_.emplace_back();
    return static_cast<PartitionId>(slots_.size() - 1);
  }
  /// What a partition after the first may answer, so that all answers in flight fill a few pages at most.
  std::size_t share_of(std::size_t bytes) const noexcept { return std::min(bytes, 4 * bytes / width_ + 1); }

  void put(PartitionId offset, Answer answer) { slots_[offset].answer = std::move(answer); }
  /// Returns the first partition's answer, if it has come. `ask_next` then asks that partition again, unless `advance`
  /// says that it is complete.
  std::optional<Answer> take() {
    if (slots_.empty() || !slots_.front().answer) return std::nullopt;
    slots_.front().is_asked = false;
    return std::exchange(slots_.front().answer, std::nullopt);
  }
  void advance(bool is_complete) {
    rounds_ += is_complete ? 1 / static_cast<double>(width_) : 1;
    const bool was_split = std::exchange(was_split_, !is_complete);
    width_ = is_complete ? width_ + (was_split ? 0 : 1) : (width_ + 1) / 2;
    if (!is_complete) return;
    slots_.pop_front();
    ++completed_;
  }
  /// True if the page should end although it is not full, because it has taken many round trips.
  bool is_spent() const noexcept { return rounds_ >= kMostRounds; }

 private:
  static constexpr double kMostRounds = 128;

  struct Slot {
    bool is_asked = true;
    std::optional<Answer> answer{};
  };

  std::deque<Slot> slots_;
  std::size_t width_;
  std::size_t completed_ = 0;
  double rounds_ = 0;
  bool was_split_ = false;  ///< the first partition has needed several requests
};

}  // namespace dht::node
