#include "disk_levels.h"

#include <algorithm>

namespace dht::rocks {

std::uint64_t DiskLevels::headroom_bytes() const noexcept {
  constexpr std::uint64_t kLargestCompactionBytes = std::uint64_t{2} << 30;
  return std::max(reserve_bytes, std::min(capacity_bytes / 5, kLargestCompactionBytes + capacity_bytes / 32));
}

std::uint64_t DiskLevels::put_level_bytes() const noexcept {
  return saturating_sub(capacity_bytes, reserve_bytes + headroom_bytes());
}

std::uint64_t DiskLevels::most_bytes() const noexcept {
  return saturating_sub(capacity_bytes, reserve_bytes + headroom_bytes() / 2);
}

FileSizes DiskLevels::file_sizes(const FileSizes& largest, std::uint64_t used_bytes) const noexcept {
  constexpr std::uint64_t kLeastBytes = std::uint64_t{512} << 10;
  const auto fit = [=](std::uint64_t bytes, std::uint64_t most) {
    return std::min(bytes < kLeastBytes ? kLeastBytes : bytes, most);
  };
  const std::uint64_t free = std::max(saturating_sub(capacity_bytes, reserve_bytes + used_bytes), headroom_bytes() / 2);
  // One compaction rewrites up to 24 write buffers and the first level. Table files last until the disk is full, so
  // their size follows the headroom.
  return {.write_buffer_bytes = fit(free / 48, largest.write_buffer_bytes),
          .table_file_bytes = fit(headroom_bytes() / 32, largest.table_file_bytes),
          .first_level_bytes = fit(free / 6, largest.first_level_bytes),
          .compaction_bytes = fit(free / 2, largest.compaction_bytes)};
}

std::uint64_t DiskLevels::write_rate(std::uint64_t used_bytes) const noexcept {
  constexpr std::uint64_t kLeastRate = std::uint64_t{256} << 10;
  constexpr std::uint64_t kCompactionRate = std::uint64_t{32} << 20;
  constexpr std::uint64_t kSecondsBeforeCompaction = 10;
  if (used_bytes <= most_bytes()) return 0;
  const std::uint64_t left = saturating_sub(capacity_bytes, used_bytes + reserve_bytes / 4 * 3);
  return std::max(kLeastRate, left / (kSecondsBeforeCompaction + used_bytes / kCompactionRate));
}

}  // namespace dht::rocks
