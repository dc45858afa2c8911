#include "replica/change_index.h"

#include <algorithm>

namespace dht::replica {
namespace {

constexpr unsigned kDroppedPositionBits = 33;
constexpr ScanCursor kPositionsPerItem = ScanCursor{1} << kDroppedPositionBits;

}  // namespace

void ChangeIndex::push(ScanCursor position, bool is_first_of_change) {
  if (items_.size() == max_keys_) items_.pop_front();
  items_.push_back(static_cast<std::uint32_t>(position >> kDroppedPositionBits << 1U) | (is_first_of_change ? 1U : 0U));
}

std::optional<std::vector<wire::ScanRange>> ChangeIndex::ranges_of_last(std::uint64_t count) const {
  std::vector<ScanCursor> starts;
  for (std::size_t index = items_.size(); count > 0 && index > 0;) {
    const std::uint32_t item = items_[--index];
    starts.push_back(ScanCursor{item} >> 1U << kDroppedPositionBits);
    count -= item & 1U;
  }
  if (count > 0) return std::nullopt;
  std::ranges::sort(starts);
  std::vector<wire::ScanRange> ranges;
  for (const ScanCursor from : starts) {
    if (ranges.empty() || ranges.back().from != from)
      ranges.push_back({from, from + std::min(kPositionsPerItem, kScanEnd - from)});
  }
  return ranges;
}

}  // namespace dht::replica
