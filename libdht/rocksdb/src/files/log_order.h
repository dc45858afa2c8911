// LogOrder: syncs RocksDB's old log before the first byte goes to the new one.
//
// Otherwise a power cut could keep the new log and lose the end of the old one, and RocksDB would replay both. The
// write that begins a log may run on an event loop. So a thread syncs each log while it grows, and the last sync finds
// little to do.
//
// Thread rule: as RocksDB uses its logs: one append at a time among all logs, and syncs from any thread.
#pragma once

#include <memory>
#include <mutex>

#include <rocksdb/file_system.h>

#include "thread_pool.h"

namespace dht::rocks {

class LogOrder {
 public:
  /// Call this for each new log. This object must outlive the result.
  std::unique_ptr<rocksdb::FSWritableFile> wrap(std::unique_ptr<rocksdb::FSWritableFile> file);

 private:
  class Log;
  class File;

  std::mutex mutex_;
  std::shared_ptr<Log> last_written_;
  ThreadPool write_back_{"dht-write-back", 1};
};

}  // namespace dht::rocks
