// ReadWindow: limits the values that one request with many keys has in memory. The request reads its keys in groups.
//
// The size of a value is known only after its read. So the size of a group follows the values of the group before. If
// the values are larger than expected, the request drops the excess, and reads these keys again in a later group.
//
// Thread rule: `keep` and `is_full` may be called from any thread. Call `begin_group` while no read is under way.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>

namespace dhtd::listener {

class ReadWindow {
 public:
  static constexpr std::size_t kBytes = 1024 * 1024;
  static constexpr std::size_t kMostReads = 128;

  explicit ReadWindow(std::size_t expected_value_bytes) noexcept : value_bytes_(expected_value_bytes) {}

  /// Returns how many reads the group may have. `kept_bytes` are still in memory from earlier groups.
  std::size_t begin_group(std::size_t kept_bytes = 0) noexcept {
    if (const std::size_t reads = reads_.exchange(0)) value_bytes_ = read_bytes_.exchange(0) / reads;
    kept_bytes_ = kept_bytes;
    return std::clamp<std::size_t>(kBytes / (value_bytes_ + 1), 1, kMostReads);
  }
  /// Returns false if the value must be dropped. The first value of a group is always kept, so the request advances.
  bool keep(std::size_t bytes, bool is_first) noexcept {
    ++reads_;
    return kept_bytes_ + (read_bytes_ += bytes) <= kBytes || is_first;
  }
  /// True if further reads of this group would be dropped.
  bool is_full() const noexcept { return kept_bytes_ + read_bytes_ >= kBytes; }

 private:
  std::size_t value_bytes_;
  std::size_t kept_bytes_ = 0;
  std::atomic<std::size_t> reads_ = 0;
  std::atomic<std::size_t> read_bytes_ = 0;
};

}  // namespace dhtd::listener
