// UnpartitionedFiles: the table files of release 0.4.0 and earlier. Each keeps its whole index and filter in memory
// while it is open, so their memory is bounded by opening fewer of them.
//
// Thread rule: plain values and functions.
#pragma once

#include <cstdint>

#include <rocksdb/db.h>

namespace dht::rocks {

/// RocksDB accepts no lower limit of open table files.
inline constexpr int kLeastOpenTableFiles = 20;

/// Estimates of the memory for indexes and filters.
struct UnpartitionedFiles {
  std::uint64_t total_bytes = 0;
  std::uint64_t largest_bytes = 0;

  /// Lowers `open_files` until the open ones fit into `room_bytes`, but not below RocksDB's minimum.
  int fit_open_files(int open_files, std::uint64_t room_bytes) const noexcept;
};

/// Reads the properties of a sample of the files, so that the time of a start does not grow with the data.
UnpartitionedFiles measure_unpartitioned_files(rocksdb::DB& database);

}  // namespace dht::rocks
