#include "files/log_order.h"

#include <atomic>
#include <cstdint>
#include <new>
#include <utility>

namespace dht::rocks {

/// What other threads and the next log need of a log. The first error is final, and syncs run one at a time, because
/// the system reports a failed write-back only once.
class LogOrder::Log {
 public:
  explicit Log(rocksdb::FSWritableFile& file) : file_(&file) {}

  /// Returns true if a write-back is due.
  bool note_append(std::uint64_t bytes) noexcept {
    const std::uint64_t size = size_ += bytes;
    return size / kStepBytes != (size - bytes) / kStepBytes && size - synced_ >= kStepBytes;
  }
  void note_error(const rocksdb::IOStatus& error) {
    const std::lock_guard lock(mutex_);
    if (status_.ok()) status_ = error;
  }
  /// RocksDB closes a log only if it is synced, if table files have its writes, or at the end.
  void note_close() {
    const std::lock_guard lock(mutex_);
    file_ = nullptr;
  }

  /// A real sync, because `sync_file_range` leaves the bytes in the disk's cache. The next `sync` reports an error.
  void write_back() {
    if (synced_ + kStepBytes <= size_) sync();
  }
  rocksdb::IOStatus sync() {
    const std::lock_guard lock(mutex_);
    const std::uint64_t size = size_;
    if (file_ == nullptr) return status_;
    const rocksdb::IOStatus status = file_->Sync({}, nullptr);
    if (status_.ok()) status_ = status;
    synced_ = size;
    return status_;
  }

 private:
  static constexpr std::uint64_t kStepBytes = std::uint64_t{1} << 20U;

  std::mutex mutex_;
  rocksdb::FSWritableFile* file_;
  rocksdb::IOStatus status_;
  std::atomic<std::uint64_t> size_ = 0;
  std::atomic<std::uint64_t> synced_ = 0;
};

class LogOrder::File final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  File(LogOrder& order, std::unique_ptr<rocksdb::FSWritableFile> file)
      : FSWritableFileOwnerWrapper(std::move(file)), order_(order), log_(std::make_shared<Log>(*target())) {}
  ~File() override { log_->note_close(); }
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = sync_previous();
    if (status.ok()) status = target()->Append(data, options, debug);
    if (!status.ok()) {
      log_->note_error(status);
    } else if (log_->note_append(data.size())) {
      try {
        order_.write_back_.submit([log = log_] { log->write_back(); });
      } catch (const std::bad_alloc&) {
        return status;  // RocksDB is not exception safe, and the next sync does this work
      }
    }
    return status;
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*checksum*/, rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  rocksdb::IOStatus Sync(const rocksdb::IOOptions& /*options*/, rocksdb::IODebugContext* /*debug*/) override {
    return log_->sync();
  }
  rocksdb::IOStatus Close(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    log_->note_close();
    return target()->Close(options, debug);
  }

 private:
  rocksdb::IOStatus sync_previous() {
    const std::lock_guard lock(order_.mutex_);
    std::shared_ptr<Log>& previous = order_.last_written_;
    if (previous == log_) return rocksdb::IOStatus::OK();
    rocksdb::IOStatus status = previous ? previous->sync() : rocksdb::IOStatus::OK();
    if (status.ok()) previous = log_;
    return status;
  }

  LogOrder& order_;
  const std::shared_ptr<Log> log_;
};

std::unique_ptr<rocksdb::FSWritableFile> LogOrder::wrap(std::unique_ptr<rocksdb::FSWritableFile> file) {
  return std::make_unique<File>(*this, std::move(file));
}

}  // namespace dht::rocks
