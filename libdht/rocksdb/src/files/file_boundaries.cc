#include "files/file_boundaries.h"

#include <algorithm>
#include <utility>

#include "layout.h"
#include "rocksdb_version.h"

namespace dht::rocks {
namespace {

class BoundaryPartitioner final : public rocksdb::SstPartitioner {
 public:
  /// `of_last_level` is null on other levels.
  BoundaryPartitioner(std::vector<std::string> keys, const FileBoundaries* of_last_level)
      : keys_(std::move(keys)), of_last_level_(of_last_level) {}

  const char* Name() const override { return "dht.BoundaryPartitioner"; }
  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    return CanDoTrivialMove(*request.prev_user_key, *request.current_user_key) ? rocksdb::kNotRequired
                                                                               : rocksdb::kRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice& smallest, const rocksdb::Slice& largest) override {
    const bool ends_partition = smallest[0] == kEntryKeys && smallest.size() >= kPartitionPrefixBytes &&
                                !largest.starts_with({smallest.data(), kPartitionPrefixBytes});
    if (ends_partition && of_last_level_ != nullptr && of_last_level_->splits_partitions()) return false;
    const auto next = std::upper_bound(keys_.begin(), keys_.end(), smallest.ToStringView());
    return next == keys_.end() || largest.ToStringView() < *next;
  }

 private:
  const std::vector<std::string> keys_;
  const FileBoundaries* const of_last_level_;
};

}  // namespace

bool LastLevel::overlaps(std::string_view first, std::string_view last) const {
  const auto& files = family_.levels.back().files;
  const auto file = std::ranges::lower_bound(files, first, {}, &rocksdb::SstFileMetaData::largestkey);
  return file != files.end() && file->smallestkey <= last;
}

void FileBoundaries::fit(const Sizes& sizes) noexcept {
  // RocksDB visits all files for each flush, compaction and ingestion.
  constexpr std::uint64_t kMostSmallFiles = 4096;
  // Before 7.10 the MANIFEST grows with each written file, until the next start reads it.
  constexpr std::uint64_t kMostManifestBytes = DHT_ROCKSDB_BEFORE(7, 10) ? std::uint64_t{64} << 20U : UINT64_MAX;
  // Such partitions have about one file each anyway.
  constexpr std::uint64_t kLargePartitionFactor = 64;
  const bool bears_small_files =
      sizes.partitions <= std::min(sizes.open_files / 2, kMostSmallFiles) && sizes.manifest_bytes < kMostManifestBytes;
  least_mean_bytes_ = partition_file_bytes_ * (bears_small_files ? 1 : kLargePartitionFactor);
  splits_partitions_ = sizes.live_bytes / std::max<std::uint64_t>(sizes.partitions, 1) >= least_mean_bytes_;
}

bool FileBoundaries::deserves_files(double bytes) const noexcept {
  // Among large partitions, a smaller one gets a file of its own at its first compaction anyway.
  return bytes * (splits_partitions_ ? 4 : 1) >= static_cast<double>(least_mean_bytes_);
}

void FileBoundaries::set(std::vector<std::string> keys) {
  const std::lock_guard lock(mutex_);
  keys_ = std::move(keys);
}

std::unique_ptr<rocksdb::SstPartitioner> FileBoundaries::CreatePartitioner(
    const rocksdb::SstPartitioner::Context& context) const {
  const std::lock_guard lock(mutex_);
  if (context.output_level == kLastLevel) return std::make_unique<BoundaryPartitioner>(keys_, this);
  return keys_.empty() || context.output_level == 0 ? nullptr : std::make_unique<BoundaryPartitioner>(keys_, nullptr);
}

}  // namespace dht::rocks
