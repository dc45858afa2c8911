// DescriptorFileSystem: a file system for RocksDB that waits while the process has no free file descriptor.
//
// RocksDB must not see this error, because no version recovers from it reliably. So a flush, a compaction or a read
// waits until its file can be opened. A new log cannot wait, because it is created inside a write, on the caller's
// thread. It takes one of a few spare descriptors instead.
//
// Thread rule: may be used from any thread.
#pragma once

#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include <rocksdb/file_system.h>

#include <dht/function.h>
#include <dht/log.h>

#include "files/file_handle.h"

namespace dht::rocks {

class DescriptorFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  /// `directory` is only for the log line.
  DescriptorFileSystem(const std::shared_ptr<rocksdb::FileSystem>& below, std::string directory, LogSink log);
  const char* Name() const override { return "dht.DescriptorFileSystem"; }

  /// Calls wait only while this is set. Set it while the database is open, so that opening and closing never hang.
  void set_waiting(bool waits);

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* made,
                                    rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* made,
                                        rocksdb::IODebugContext* debug) override;

 private:
  using Open = Function<rocksdb::IOStatus()>;

  rocksdb::IOStatus open_waiting(Open open);
  rocksdb::IOStatus open_with_spare(Open open);
  void refill_spares();
  void log_shortage(const rocksdb::IOStatus& error);

  const std::string directory_;
  const LogSink log_;
  std::mutex mutex_;
  std::condition_variable stopped_waiting_;
  bool waits_ = false;
  std::vector<FileHandle> spares_;
  std::optional<std::chrono::steady_clock::time_point> logged_at_;
};

}  // namespace dht::rocks
