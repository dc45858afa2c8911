#include "upkeep/file_scrubber.h"

#include <algorithm>
#include <array>
#include <new>
#include <optional>
#include <vector>

#include <fmt/format.h>
#include <rocksdb/cache.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>
#include <sys/resource.h>

#include "failure.h"
#include "files/table_checks.h"

namespace dht::rocks {
namespace {

/// The pause while descriptors or memory are lacking.
constexpr std::chrono::milliseconds kScrubRetry{100};

/// On Linux this concerns only the calling thread, and also its I/O. At the lowest priority a busy node would never end
/// a scrub.
void lower_thread_priority() noexcept {
  constexpr int kNicer = 10;
  ::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, 0) + kNicer);
}

std::vector<rocksdb::LiveFileMetaData> live_tables(rocksdb::DB& database) {
  std::vector<rocksdb::LiveFileMetaData> files;
  database.GetLiveFilesMetaData(&files);
  std::ranges::sort(files, {}, &rocksdb::LiveFileMetaData::file_number);
  return files;
}

/// Small enough that a client's read or sync waits behind little.
constexpr std::size_t kWindowBytes = std::size_t{64} << 10U;

/// Serves reads of any size from aligned reads of one size, as direct I/O and a smooth rate need them.
class WindowedFile final : public rocksdb::FSRandomAccessFile {
 public:
  WindowedFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file, ReadPacer& pace)
      : file_(std::move(file)), pace_(pace) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes, const rocksdb::IOOptions& /*options*/,
                         rocksdb::Slice* result, char* scratch, rocksdb::IODebugContext* /*debug*/) const override {
    std::size_t done = 0;
    while (done < bytes) {
      const std::size_t within = (offset + done) % kWindowBytes;
      if (rocksdb::IOStatus status = load(offset + done - within); !status.ok()) return status;
      if (within >= window_.size()) break;
      done += window_.ToStringView().copy(scratch + done, bytes - done, within);
    }
    *result = {scratch, done};
    return rocksdb::IOStatus::OK();
  }
  /// Keeps RocksDB from reading the end of the file twice.
  rocksdb::IOStatus Prefetch(std::uint64_t /*offset*/, std::size_t /*bytes*/, const rocksdb::IOOptions& /*options*/,
                             rocksdb::IODebugContext* /*debug*/) override {
    return rocksdb::IOStatus::OK();
  }

  rocksdb::IOStatus load(std::uint64_t offset) const {
    if (window_at_ == offset) return rocksdb::IOStatus::OK();
    window_at_.reset();
    if (!file_->use_direct_io()) file_->InvalidateCache(offset, kWindowBytes);
    rocksdb::IOStatus status = file_->Read(offset, kWindowBytes, {}, &window_, buffer_->bytes.data(), nullptr);
    if (!status.ok()) return status;
    if (!pace_(window_.size())) return rocksdb::IOStatus::IOError("the scrub was cancelled");
    window_at_ = offset;
    return status;
  }

 private:
  struct alignas(kWindowBytes) Buffer {
    std::array<char, kWindowBytes> bytes;
  };

  const std::unique_ptr<rocksdb::FSRandomAccessFile> file_;
  ReadPacer& pace_;
  const std::unique_ptr<Buffer> buffer_ = std::make_unique<Buffer>();
  mutable rocksdb::Slice window_;
  mutable std::optional<std::uint64_t> window_at_;
};

class UncachedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  UncachedFileSystem(const std::shared_ptr<rocksdb::FileSystem>& below, ReadPacer pace)
      : FileSystemWrapper(below), pace_(std::move(pace)) {}
  const char* Name() const override { return "dht.UncachedFileSystem"; }

  /// A file system without direct I/O refuses either the opening or the first read.
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& /*options*/,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* made,
                                        rocksdb::IODebugContext* /*debug*/) override {
    const rocksdb::IOStatus status = open(path, true, *made);
    return status.ok() || lacks_descriptors(status) ? status : open(path, false, *made);
  }

 private:
  rocksdb::IOStatus open(const std::string& path, bool is_direct, std::unique_ptr<rocksdb::FSRandomAccessFile>& made) {
    rocksdb::FileOptions options;
    options.use_direct_reads = is_direct;
    std::unique_ptr<rocksdb::FSRandomAccessFile> file;
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, &file, nullptr);
    if (!status.ok()) return status;
    auto windowed = std::make_unique<WindowedFile>(std::move(file), pace_);
    status = windowed->load(0);
    if (status.ok()) made = std::move(windowed);
    return status;
  }

  ReadPacer pace_;
};

/// `VerifyChecksum` leaves out the partitions of a filter. With a filter policy and a cache, the opening checks them.
rocksdb::Options verifying_options(rocksdb::Env& env) {
  constexpr std::size_t kMostMetadataBytes = std::size_t{16} << 20U;
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rocksdb::NewLRUCache(kMostMetadataBytes, 0);
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  rocksdb::Options options;
  options.env = &env;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

}  // namespace

rocksdb::Status verify_table(const std::shared_ptr<rocksdb::FileSystem>& files, const std::string& path,
                             std::uint64_t size, ReadPacer pace) {
  std::uint64_t found = 0;
  const rocksdb::IOStatus measured = files->GetFileSize(path, {}, &found, nullptr);
  if (measured.IsPathNotFound()) return rocksdb::Status::Corruption("the file is missing");
  if (measured.ok() && found != size)
    return rocksdb::Status::Corruption(fmt::format("the file has {} bytes instead of {}", found, size));
  const auto env =
      rocksdb::NewCompositeEnv(with_table_checks(std::make_shared<UncachedFileSystem>(files, std::move(pace))));
  rocksdb::SstFileReader reader(verifying_options(*env));
  const rocksdb::Status status = reader.Open(path);
  rocksdb::ReadOptions options;
  options.readahead_size = kWindowBytes;
  return status.ok() ? reader.VerifyChecksum(options) : status;
}

FileScrubber::FileScrubber(Database& database, std::shared_ptr<rocksdb::FileSystem> files)
    : database_(database), files_(std::move(files)) {
  thread_.submit([] { lower_thread_priority(); });
}

void FileScrubber::begin(std::uint64_t cursor, std::uint64_t bytes_per_s) {
  const std::lock_guard lock(mutex_);
  progress_ = {.is_running = true, .cursor = cursor};
  Pass pass{.number = ++newest_pass_, .bytes_per_s = std::max<std::uint64_t>(bytes_per_s, 1), .progress = progress_};
  thread_.submit([this, pass]() mutable { run(pass); });
  thread_.wake();
}

FileScrub FileScrubber::progress() const {
  const std::lock_guard lock(mutex_);
  return progress_;
}

void FileScrubber::run(Pass& pass) {
  for (Clock::time_point begin_at; publish_and_wait(pass, begin_at) && pass.progress.is_running;) {
    try {
      pass.progress.is_running = !scrub_remaining(pass);
    } catch (const std::bad_alloc&) {
      begin_at = Clock::now() + kScrubRetry;
    }
  }
}

bool FileScrubber::scrub_remaining(Pass& pass) {
  const std::vector<rocksdb::LiveFileMetaData> files = live_tables(database_.rocks());
  FileScrub& progress = pass.progress;
  progress.done_bytes = progress.total_bytes = 0;
  for (const rocksdb::LiveFileMetaData& file : files)
    progress.total_bytes += file.size;
  for (const rocksdb::LiveFileMetaData& file : files) {
    const std::uint64_t done_bytes = progress.done_bytes + file.size;
    if (file.file_number >= progress.cursor && !(publish_and_wait(pass) && scrub(pass, file))) return false;
    progress.done_bytes = done_bytes;
    progress.cursor = std::max(progress.cursor, file.file_number + 1);
  }
  return true;
}

bool FileScrubber::scrub(Pass& pass, const rocksdb::LiveFileMetaData& file) {
  const std::uint64_t most_done_bytes = pass.progress.done_bytes + file.size;
  const auto pace = [&](std::size_t bytes) {
    pass.progress.done_bytes = std::min(pass.progress.done_bytes + bytes, most_done_bytes);
    return publish_and_wait(pass, pass.reads.charge(bytes, pass.bytes_per_s, Clock::now()));
  };
  const auto verify = [&] { return verify_table(files_, file.db_path + file.name, file.size, pace); };
  // A compaction may have replaced the file meanwhile.
  const auto is_live = [&] {
    return std::ranges::binary_search(live_tables(database_.rocks()), file.file_number, {},
                                      &rocksdb::LiveFileMetaData::file_number);
  };
  rocksdb::Status status = verify();
  // An I/O error is no damage (table_checks.h). If it lasts, the pass becomes overdue.
  while (status.IsIOError() && is_live() && publish_and_wait(pass, Clock::now() + kScrubRetry))
    status = verify();
  if (!publish_and_wait(pass)) return false;
  if (!status.ok() && is_live()) database_.damage().note(file.relative_filename + ": " + status.ToString());
  return true;
}

bool FileScrubber::publish_and_wait(const Pass& pass, Clock::time_point until) {
  for (;;) {
    {
      const std::lock_guard lock(mutex_);
      if (pass.number != newest_pass_) return false;
      progress_ = pass.progress;
    }
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now());
    if (left.count() <= 0) return !thread_.is_stopping();
    if (!thread_.pause(left)) return false;
  }
}

}  // namespace dht::rocks
