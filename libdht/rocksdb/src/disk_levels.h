// How a disk is divided: into the reserve, the data, and the headroom in which compactions write their new files.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>

#include "base/saturating.h"

namespace dht::rocks {

/// The sizes that decide how much space a flush or a compaction needs.
struct FileSizes {
  std::uint64_t write_buffer_bytes = 0;
  std::uint64_t table_file_bytes = 0;
  std::uint64_t first_level_bytes = 0;
  std::uint64_t compaction_bytes = 0;  ///< does not limit a compaction of level 0

  bool operator==(const FileSizes&) const = default;
};

struct DiskLevels {
  std::uint64_t capacity_bytes = 0;  ///< the free space and all files of the storage, with the reserve
  std::uint64_t reserve_bytes = 0;

  std::uint64_t headroom_bytes() const noexcept;
  /// See `DiskUsage`. Half of the headroom is left at `most_bytes`.
  std::uint64_t put_level_bytes() const noexcept;
  std::uint64_t most_bytes() const noexcept;

  /// Scales `largest` down, so that compactions fit into the free space.
  FileSizes file_sizes(const FileSizes& largest, std::uint64_t used_bytes) const noexcept;
  /// The bytes per second that may go to the log, or zero for no limit. A delete takes space until it is compacted, so
  /// above `most_bytes` the remaining space must last for a compaction of all data.
  std::uint64_t write_rate(std::uint64_t used_bytes) const noexcept;
};

}  // namespace dht::rocks
