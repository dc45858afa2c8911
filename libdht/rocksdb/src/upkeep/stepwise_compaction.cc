#include "upkeep/stepwise_compaction.h"

#include <algorithm>
#include <limits>
#include <utility>

#include <rocksdb/write_batch.h>

#include "layout.h"

namespace dht::rocks {
namespace {

using TableFile = rocksdb::SstFileMetaData;

std::uint64_t size_of_all(std::span<const TableFile> files) noexcept {
  std::uint64_t bytes = 0;
  for (const TableFile& file : files)
    bytes += file.size;
  return bytes;
}

/// Returns the files of `lower` that overlap the range of `upper`. Both are sorted.
std::span<const TableFile> overlap(std::span<const TableFile> upper, std::span<const TableFile> lower) {
  return {std::ranges::lower_bound(lower, upper.front().smallestkey, {}, &TableFile::largestkey),
          std::ranges::upper_bound(lower, upper.back().largestkey, {}, &TableFile::smallestkey)};
}

}  // namespace

StepwiseCompaction::StepwiseCompaction(rocksdb::DB& database, FileBoundaries& boundaries)
    : database_(database), boundaries_(boundaries) {
  read_levels();
  write_split_points();
  last_sequence_ = database_.GetLatestSequenceNumber();
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;
  database_.Flush(options);  // RocksDB reports an error to `BackgroundErrorListener`
}

void StepwiseCompaction::read_levels() {
  rocksdb::ColumnFamilyMetaData family;
  database_.GetColumnFamilyMetaData(&family);
  levels_ = std::move(family.levels);
}

/// Before 8.1, RocksDB cannot split a file between deleted ranges unless a single key lies there. So this deletes a key
/// within each file. The key is too short for an entry or an expiry.
void StepwiseCompaction::write_split_points() {
  rocksdb::WriteBatch batch;
  for (const rocksdb::LevelMetaData& level : levels_) {
    for (const TableFile& file : level.files) {
      if (file.largestkey.size() >= kEntryPrefixBytes) batch.Delete(file.largestkey.substr(0, kEntryPrefixBytes - 1));
    }
  }
  rocksdb::WriteOptions options;
  options.no_slowdown = true;
  database_.Write(options, &batch);  // without these keys, some steps are only larger
}

std::size_t StepwiseCompaction::next_used_level(std::size_t level) const noexcept {
  ++level;
  while (level < levels_.size() && levels_[level].files.empty())
    ++level;
  return level;
}

StepwiseCompaction::Progress StepwiseCompaction::step(std::uint64_t budget_bytes) {
  read_levels();
  // The oldest file of level 0 is the last one.
  if (levels_[0].files.empty() || levels_[0].files.back().smallest_seqno > last_sequence_) has_drained_level0_ = true;
  const std::size_t top = next_used_level(0);
  if (!has_drained_level0_ && top > 1) return drain_level0(top - 1, budget_bytes);
  return top + 1 < levels_.size() ? merge_down(top, budget_bytes) : Progress::done;
}

StepwiseCompaction::Progress StepwiseCompaction::drain_level0(std::size_t to, std::uint64_t budget_bytes) {
  const Files files = levels_[0].files;
  std::size_t count = 1;
  while (count < files.size() && size_of_all(files.last(count + 1)) <= budget_bytes)
    ++count;
  return compact(files.last(count), to, budget_bytes);
}

StepwiseCompaction::Progress StepwiseCompaction::merge_down(std::size_t from, std::uint64_t budget_bytes) {
  const std::size_t to = std::min(next_used_level(from), levels_.size() - 1);
  const Files upper = levels_[from].files;
  const auto lower = [&](std::size_t count) { return overlap(upper.first(count), levels_[to].files); };
  const auto fits = [&](std::size_t count) {
    return size_of_all(upper.first(count)) + size_of_all(lower(count)) <= budget_bytes;
  };
  if (!fits(1) && (from != split_level_ || upper[0].largestkey > split_up_to_)) {
    std::vector<std::string> keys;
    for (const TableFile& file : lower(1))
      keys.push_back(file.smallestkey);
    boundaries_.set(std::move(keys));
    const Progress progress = compact(upper.first(1), from, budget_bytes);
    boundaries_.set({});
    split_level_ = from;
    split_up_to_ = upper[0].largestkey;
    return progress;
  }
  std::size_t count = 1;
  while (count < upper.size() && fits(count + 1))
    ++count;
  Progress progress = compact(upper.first(count), to, budget_bytes);
  if (progress == Progress::failed) {
    // A file that is larger than the room may shrink enough if it meets all its tombstones at once.
    const std::size_t tried = count;
    while (count < upper.size() && lower(count + 1).size() == lower(tried).size())
      ++count;
    if (count != tried) progress = compact(upper.first(count), to, budget_bytes);
  }
  if (count == upper.size()) split_level_ = 0;
  return progress;
}

StepwiseCompaction::Progress StepwiseCompaction::finish_at_once() {
  read_levels();
  std::vector<TableFile> all;
  for (const rocksdb::LevelMetaData& level : levels_)
    all.append_range(level.files);
  const Progress progress = compact(all, levels_.size() - 1, std::numeric_limits<std::uint64_t>::max());
  return progress == Progress::advanced ? Progress::done : Progress::failed;
}

/// RocksDB adds the files that overlap `files`, down to the level `to`.
StepwiseCompaction::Progress StepwiseCompaction::compact(Files files, std::size_t to, std::uint64_t budget_bytes) {
  constexpr std::uint64_t kLeastFileBytes = std::uint64_t{256} << 10;
  std::vector<std::string> names;
  for (const TableFile& file : files)
    names.push_back(file.name);
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // means the compression of the database
  options.output_file_size_limit =
      std::min(database_.GetOptions().target_file_size_base, std::max(budget_bytes / 3, kLeastFileBytes));
  return database_.CompactFiles(options, names, static_cast<int>(to)).ok() ? Progress::advanced : Progress::failed;
}

}  // namespace dht::rocks
