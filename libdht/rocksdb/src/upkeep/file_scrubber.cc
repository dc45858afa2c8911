#include "upkeep/file_scrubber.h"

#include <algorithm>
#include <new>
#include <vector>

#include <sys/resource.h>

#include "upkeep/table_verification.h"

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

}  // namespace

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
