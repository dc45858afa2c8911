// StorageFailure: records why the whole storage has failed, and tells the handler of `Storage::on_failure`.
//
// The first failure is final. After a failed write it is unknown what is on the disk, so the storage does not try
// again.
//
// Thread rule: may be used from any thread. The handler runs on a thread of its own, so the caller of `fail` may hold
// any lock. If the storage has failed before the handler is set, the handler runs inside `set_handler`.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>

#include <rocksdb/status.h>

#include <dht/function.h>

namespace dht::rocks {

std::error_code code_of(const rocksdb::Status& status) noexcept;
/// RocksDB keeps only the text of the system's error, so this is false for an unknown wording. Use it only where
/// false is the safe answer.
bool has_errno(const rocksdb::Status& status, int error);
/// True if a file could not be opened because the process or the system has too many open files. The disk is not
/// damaged then, and a later attempt may succeed.
bool lacks_descriptors(const rocksdb::Status& status);
/// A lack of memory, descriptors or permissions is no damage, and neither is an outage of a network file system.
bool is_lasting_read_error(const rocksdb::Status& status);

class StorageFailure {
 public:
  explicit StorageFailure(std::string directory) : directory_(std::move(directory)) {}
  /// Waits until the handler has returned, if it is running.
  ~StorageFailure();
  StorageFailure(const StorageFailure&) = delete;
  StorageFailure& operator=(const StorageFailure&) = delete;

  /// Records a failure. `what` says what failed, such as "cannot read an entry".
  void fail(const rocksdb::Status& status, std::string_view what);
  bool failed() const noexcept { return failed_.load(std::memory_order_acquire); }
  /// The error that every call of the storage returns after the failure.
  std::error_code code() const noexcept;

  /// See `Storage::on_failure`.
  void set_handler(Function<void(std::string)> handler);

 private:
  std::string sentence_for(const rocksdb::Status& status, std::string_view what) const;
  void tell();

  const std::string directory_;
  std::atomic<bool> failed_ = false;
  mutable std::mutex mutex_;
  std::condition_variable told_;
  std::error_code code_;
  std::string sentence_;
  Function<void(std::string)> handler_;
  std::thread::id telling_;  ///< the thread that is running a handler
  std::thread teller_;
};

}  // namespace dht::rocks
