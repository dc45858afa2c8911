#include "files/reserve_file_system.h"

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <string>
#include <utility>

#include <rocksdb/file_system.h>

#include "failure.h"
#include "files/log_order.h"

namespace dht::rocks {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

/// Calls `write`, and repeats it as long as it finds no space and `make_space` can free some. It must be safe to repeat
/// `write`.
template <typename Write, typename MakeSpace>
IOStatus write_with(Write write, MakeSpace make_space) {
  for (;;) {
    IOStatus status = write();
    if (has_errno(status, EDQUOT)) status = IOStatus::NoSpace(status.ToString());
    if (!status.IsNoSpace() || !make_space()) return status;
  }
}

/// Writes each piece at its position in the file. If a write fails after some of its bytes, the next try overwrites
/// them.
class WritableFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  /// `compactions` is null unless a compaction writes this file.
  WritableFile(std::unique_ptr<rocksdb::FSWritableFile> file, DiskReserve& reserve, CompactionWrites* compactions)
      : FSWritableFileOwnerWrapper(std::move(file)), reserve_(reserve), compactions_(compactions) {}

  IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
    if (compactions_ != nullptr) compactions_->admit(data.size());
    const ReserveUse use = compactions_ != nullptr ? ReserveUse::compaction : ReserveUse::log_or_flush;
    const bool may_use_reserve = compactions_ == nullptr || compactions_->may_use_reserve();
    IOStatus status = write_with([&] { return target()->PositionedAppend(data, size_, options, debug); },
                                 [&] { return may_use_reserve && reserve_.free_bytes(data.size(), use); });
    if (status.ok()) size_ += data.size();
    return status;
  }
  IOStatus Append(const Slice& data, const IOOptions& options, const rocksdb::DataVerificationInfo&,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  /// A file that ends with its partition would have to give most of that space back.
  void SetPreallocationBlockSize(std::size_t bytes) override {
    if (compactions_ == nullptr) target()->SetPreallocationBlockSize(bytes);
  }
  IOStatus Truncate(std::uint64_t size, const IOOptions& options, IODebugContext* debug) override {
    IOStatus status = target()->Truncate(size, options, debug);
    if (status.ok()) size_ = size;
    return status;
  }

 private:
  DiskReserve& reserve_;
  CompactionWrites* const compactions_;
  std::uint64_t size_ = 0;
};

/// RocksDB's log. After a failed write it ignores further writes, and only the next sync reports the error. If the
/// write itself reported the error, RocksDB 7 could abort the process: it does so if another thread writes to the log
/// before RocksDB has noted the error.
class WriteAheadLogFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  explicit WriteAheadLogFile(std::unique_ptr<rocksdb::FSWritableFile> file)
      : FSWritableFileOwnerWrapper(std::move(file)) {}

  IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
    if (has_failed_) return IOStatus::OK();
    IOStatus status = target()->Append(data, options, debug);
    if (status.ok()) return status;
    error_ = std::move(status);
    has_failed_ = true;
    return IOStatus::OK();
  }
  IOStatus Append(const Slice& data, const IOOptions& options, const rocksdb::DataVerificationInfo&,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    IOStatus status = target()->Sync(options, debug);
    return has_failed_ ? error_ : status;
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    IOStatus status = target()->Fsync(options, debug);
    return has_failed_ ? error_ : status;
  }

 private:
  IOStatus error_;  ///< does not change after `has_failed_` is set
  std::atomic<bool> has_failed_ = false;
};

/// Stands for a log that could not be created, and fails at the first write. If the creation itself failed, RocksDB 7.8
/// would abort the process at the next manual compaction.
class MissingLogFile final : public rocksdb::FSWritableFile {
 public:
  explicit MissingLogFile(IOStatus error) : error_(std::move(error)) {}

  using FSWritableFile::Append;
  IOStatus Append(const Slice& /*data*/, const IOOptions& /*options*/, IODebugContext* /*debug*/) override {
    return error_;
  }
  IOStatus Sync(const IOOptions& /*options*/, IODebugContext* /*debug*/) override { return error_; }
  IOStatus Flush(const IOOptions& /*options*/, IODebugContext* /*debug*/) override { return IOStatus::OK(); }
  IOStatus Close(const IOOptions& /*options*/, IODebugContext* /*debug*/) override { return IOStatus::OK(); }
  std::uint64_t GetFileSize(const IOOptions& /*options*/, IODebugContext* /*debug*/) override { return 0; }
  bool IsSyncThreadSafe() const override { return true; }

 private:
  const IOStatus error_;
};

class ReserveFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  ReserveFileSystem(const std::shared_ptr<rocksdb::FileSystem>& below, DiskReserve& reserve,
                    CompactionWrites& compactions, LogErrors log_errors)
      : FileSystemWrapper(below), reserve_(reserve), compactions_(compactions), log_errors_(log_errors) {}
  const char* Name() const override { return "dht.ReserveFileSystem"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* made, IODebugContext* debug) override {
    const bool is_compaction = compactions_.claim(path);
    std::unique_ptr<rocksdb::FSWritableFile> file;
    IOStatus status = write_with([&] { return target()->NewWritableFile(path, options, &file, debug); },
                                 [&] { return reserve_.free_file(); });
    const bool is_log = path.ends_with(".log");
    // The first log belongs to the opening, which must fail without it.
    const bool is_later_log = is_log && has_log_.exchange(true);
    if (status.ok()) {
      file = std::make_unique<WritableFile>(std::move(file), reserve_, is_compaction ? &compactions_ : nullptr);
    } else if (is_later_log) {
      file = std::make_unique<MissingLogFile>(std::move(status));
    } else {
      return status;
    }
    if (is_log) file = log_order_.wrap(std::move(file));
    if (is_log && log_errors_ == LogErrors::at_next_sync) file = std::make_unique<WriteAheadLogFile>(std::move(file));
    *made = std::move(file);
    return IOStatus::OK();
  }

 private:
  DiskReserve& reserve_;
  CompactionWrites& compactions_;
  const LogErrors log_errors_;
  LogOrder log_order_;
  std::atomic<bool> has_log_ = false;
};

}  // namespace

std::unique_ptr<rocksdb::Env> with_reserve(const std::shared_ptr<rocksdb::FileSystem>& below, DiskReserve& reserve,
                                           CompactionWrites& compactions, LogErrors log_errors) {
  return rocksdb::NewCompositeEnv(std::make_shared<ReserveFileSystem>(below, reserve, compactions, log_errors));
}

}  // namespace dht::rocks
