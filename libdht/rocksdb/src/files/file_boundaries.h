// FileBoundaries: makes compactions begin a new table file at each of some keys. If the partitions are large enough,
// each file of the last level also ends with its partition. A partition can then come and go without a rewrite of
// others.
//
// Thread rule: may be used from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/sst_partitioner.h>

namespace dht::rocks {

inline constexpr int kLastLevel = 6;

/// The ranges of keys that the files of the last level span at one moment.
class LastLevel {
 public:
  explicit LastLevel(rocksdb::DB& database) { database.GetColumnFamilyMetaData(&family_); }
  /// Both keys belong to the range.
  bool overlaps(std::string_view first, std::string_view last) const;

 private:
  rocksdb::ColumnFamilyMetaData family_;
};

class FileBoundaries final : public rocksdb::SstPartitionerFactory {
 public:
  struct Sizes {
    std::uint64_t live_bytes = 0;
    std::uint64_t partitions = 0;  ///< with entries
    std::uint64_t open_files = 0;  ///< the limit of open table files
    std::uint64_t manifest_bytes = 0;
  };

  /// See `Tuning::partition_file_bytes`.
  explicit FileBoundaries(std::uint64_t partition_file_bytes) noexcept : partition_file_bytes_(partition_file_bytes) {}

  /// Decides whether files end with their partition. Holds at once, also for a running compaction.
  void fit(const Sizes& sizes) noexcept;
  bool splits_partitions() const noexcept { return splits_partitions_; }
  /// True if a new partition of this size should get files of its own.
  bool deserves_files(double bytes) const noexcept;

  /// Holds for the compactions that begin from now on. `keys` must be sorted.
  void set(std::vector<std::string> keys);

  const char* Name() const override { return "dht.FileBoundaries"; }
  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& context) const override;

 private:
  const std::uint64_t partition_file_bytes_;
  std::atomic<std::uint64_t> least_mean_bytes_ = partition_file_bytes_;
  std::atomic<bool> splits_partitions_ = false;
  mutable std::mutex mutex_;
  std::vector<std::string> keys_;
};

}  // namespace dht::rocks
