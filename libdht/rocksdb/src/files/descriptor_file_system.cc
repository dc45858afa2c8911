#include "files/descriptor_file_system.h"

#include <cstddef>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>

#include "failure.h"

namespace dht::rocks {
namespace {

/// Each write buffer has a log, and writes stop when three buffers wait for a flush. A flush refills the spares before
/// it creates its file, so at most five logs are created between two refills. The other spares are for races with
/// threads that open files.
constexpr std::size_t kSpareDescriptors = 8;
constexpr std::chrono::milliseconds kDescriptorRetry{20};
constexpr std::chrono::minutes kShortageLogInterval{1};

}  // namespace

DescriptorFileSystem::DescriptorFileSystem(const std::shared_ptr<rocksdb::FileSystem>& below, std::string directory,
                                           LogSink log)
    : FileSystemWrapper(below), directory_(std::move(directory)), log_(std::move(log)) {
  refill_spares();
}

void DescriptorFileSystem::set_waiting(bool waits) {
  const std::lock_guard lock(mutex_);
  waits_ = waits;
  stopped_waiting_.notify_all();
}

rocksdb::IOStatus DescriptorFileSystem::NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                                        std::unique_ptr<rocksdb::FSWritableFile>* made,
                                                        rocksdb::IODebugContext* debug) {
  const auto open = [&] { return target()->NewWritableFile(path, options, made, debug); };
  // All writes wait while RocksDB creates one of these files.
  if (path.ends_with(".log") || (path.ends_with(".dbtmp") && path.contains("/OPTIONS-"))) return open_with_spare(open);
  return open_waiting([&] {
    refill_spares();
    return open();
  });
}

rocksdb::IOStatus DescriptorFileSystem::NewRandomAccessFile(const std::string& path,
                                                            const rocksdb::FileOptions& options,
                                                            std::unique_ptr<rocksdb::FSRandomAccessFile>* made,
                                                            rocksdb::IODebugContext* debug) {
  return open_waiting([&] { return target()->NewRandomAccessFile(path, options, made, debug); });
}

rocksdb::IOStatus DescriptorFileSystem::open_waiting(Open open) {
  for (;;) {
    rocksdb::IOStatus status = open();
    if (!lacks_descriptors(status)) return status;
    log_shortage(status);
    std::unique_lock lock(mutex_);
    if (stopped_waiting_.wait_for(lock, kDescriptorRetry, [this] { return !waits_; })) return status;
  }
}

rocksdb::IOStatus DescriptorFileSystem::open_with_spare(Open open) {
  rocksdb::IOStatus status = open();
  if (!lacks_descriptors(status)) return status;
  // Hold the lock, so that `refill_spares` does not take the freed descriptor.
  const std::lock_guard lock(mutex_);
  while (lacks_descriptors(status) && !spares_.empty()) {
    spares_.pop_back();
    status = open();
  }
  return status;
}

void DescriptorFileSystem::refill_spares() {
  const std::lock_guard lock(mutex_);
  while (spares_.size() < kSpareDescriptors) {
    FileHandle spare(::open("/", O_PATH | O_CLOEXEC));
    if (!spare) return;
    spares_.push_back(std::move(spare));
  }
}

void DescriptorFileSystem::log_shortage(const rocksdb::IOStatus& error) {
  {
    const std::lock_guard lock(mutex_);
    const auto now = std::chrono::steady_clock::now();
    if (!log_ || !waits_ || (logged_at_ && now - *logged_at_ < kShortageLogInterval)) return;
    logged_at_ = now;
  }
  log_(LogLevel::error,
       fmt::format("Reads and writes of {} wait, because no more files can be opened ({}). Nothing is lost. Close "
                   "connections to this node, or start it again with a higher limit of open files (ulimit -n).",
                   directory_, error.ToString()));
}

}  // namespace dht::rocks
