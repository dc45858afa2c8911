#include "upkeep/disk_meter.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include <sys/stat.h>

namespace dht::rocks {
namespace {

std::uint64_t table_and_buffer_bytes(rocksdb::DB& database) {
  std::uint64_t tables = 0;
  database.GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &tables);
  // A flush that ends between the calls would count twice, or not at all.
  for (;;) {
    const std::uint64_t before = tables;
    std::uint64_t buffers = 0;
    database.GetIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &buffers);
    database.GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &tables);
    if (tables == before) return tables + buffers;
  }
}

}  // namespace

DiskMeter::DiskMeter(std::string directory, Database& database, OpenBatch& batches, const SetAside& set_aside)
    : directory_(std::move(directory)), database_(database), batches_(batches), set_aside_(set_aside) {
  // RocksDB may still be deleting the files of a former process, which can distort one sample.
  measure();
  measure();
}

void DiskMeter::measure() {
  if (database_.reserve().bytes() == 0) return;
  measure_capacity();
  if (total_bytes_ == 0) return;
  batches_.write_all();
  const std::uint64_t written = written_bytes_;
  const std::uint64_t staged = staged_bytes_;  // read first, so that an ingestion hides no file
  const std::uint64_t used =
      staged + batches_.unwritten_bytes() + manifest_bytes_ + table_and_buffer_bytes(database_.rocks());
  used_less_written_ = used - written;
  measure_at_written_ = written_bytes_ + levels().headroom_bytes() / 32;
  // Puts return a hundredth below their level, so that the state does not flap.
  const std::uint64_t level = levels().put_level_bytes();
  was_full_ = lacks_files_ || used > (was_full_ ? level - level / 100 : level);
}

bool DiskMeter::note_write(std::uint64_t bytes) noexcept {
  const std::uint64_t before = written_bytes_.fetch_add(bytes, std::memory_order_relaxed);
  const std::uint64_t due = measure_at_written_;
  return before < due && before + bytes >= due;
}

std::uint64_t DiskMeter::used_bytes() const noexcept {
  const std::uint64_t difference = used_less_written_;  // must be read first, or the sum could be negative
  return difference + written_bytes_;
}

std::optional<DiskUsage> DiskMeter::usage() const noexcept {
  if (total_bytes_ == 0) return std::nullopt;
  const DiskLevels now = levels();
  return DiskUsage{used_bytes(), now.put_level_bytes(), now.most_bytes(), total_bytes_,
                   database_.reserve().unreserved_bytes()};
}

bool DiskMeter::is_full() const noexcept {
  return was_full_ || (total_bytes_ != 0 && used_bytes() > levels().put_level_bytes());
}

std::uint64_t DiskMeter::room_bytes() const noexcept {
  if (total_bytes_ == 0) return 0;
  return was_full_ ? 1 : std::max<std::uint64_t>(1, saturating_sub(levels().put_level_bytes(), used_bytes()));
}

bool DiskMeter::has_room_to_stage() const noexcept {
  if (total_bytes_ == 0) return true;
  return !database_.reserve().is_short() && room_bytes() > staged_bytes_ + database_.reserve().bytes();
}

void DiskMeter::measure_capacity() {
  const std::optional<DiskSpace> before = database_.reserve().space();
  const std::optional<FileBytes> files = measure_files();
  const std::optional<DiskSpace> after = database_.reserve().space();
  if (!before || !files || !after) return;
  // Files change during the scan, so the capacity is only known to be in a range.
  const auto [least, most] = std::minmax(before->free_bytes, after->free_bytes);
  const std::uint64_t allowed = saturating_sub(database_.reserve().max_disk_bytes(), set_aside_.old_bytes());
  database_.reserve().limit_free_bytes(saturating_sub(allowed, files->all));
  const std::uint64_t sample =
      std::min(std::clamp(last_capacity_sample_, files->all + least, files->all + most), allowed);
  const std::uint64_t last = std::exchange(last_capacity_sample_, sample);
  // The space of a deleted file returns with a delay, so a small loss must show twice.
  capacity_bytes_ = sample + levels().headroom_bytes() / 2 > last ? std::max(sample, last) : sample;
  total_bytes_ = after->total_bytes;
  manifest_bytes_ = files->manifest;
  lacks_files_ = lacks_files(lacks_files_, *after);
}

std::optional<DiskMeter::FileBytes> DiskMeter::measure_files() {
  constexpr std::time_t kSettledAfterSeconds = 2;
  const std::time_t now = std::time(nullptr);
  FileBytes sum;
  std::unordered_map<std::string, SettledFile> settled;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory_, error), end; !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename().string();
    if (auto known = settled_files_.extract(name); known && now < known.mapped().valid_until) {
      sum.all += known.mapped().bytes;
      settled.insert(std::move(known));
      continue;
    }
    struct stat file {};
    if (::lstat(at->path().c_str(), &file) != 0) continue;
    const auto length = static_cast<std::uint64_t>(file.st_size);
    const std::uint64_t allocated = static_cast<std::uint64_t>(file.st_blocks) * S_BLKSIZE;
    // A table file counts as used with its length, even if the file system compresses it.
    const bool is_table = name.ends_with(".sst");
    const std::uint64_t bytes = is_table ? std::max(length, allocated) : allocated;
    sum.all += bytes;
    if (name.starts_with("MANIFEST")) sum.manifest += length;
    const std::time_t age = now - file.st_mtime;
    if (is_table && age > kSettledAfterSeconds) settled.emplace(name, SettledFile{bytes, now + age});
  }
  settled_files_ = std::move(settled);
  return error ? std::nullopt : std::optional(sum);
}

}  // namespace dht::rocks
