// FileScrubber: runs `Storage::scrub_files` on a thread of low priority.
//
// A scrub reads the table files that are live at its beginning, so it ends under steady writes, too. It holds no file
// back from deletion. The files are read in the order of their numbers, and the cursor is the next number.
//
// Thread rule: may be used from any thread. Only the destructor waits for the disk.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>

#include <rocksdb/file_system.h>
#include <rocksdb/metadata.h>

#include <dht/storage.h>

#include "base/accounting/pacer.h"
#include "database.h"
#include "thread_pool.h"

namespace dht::rocks {

class FileScrubber {
 public:
  FileScrubber(Database& database, std::shared_ptr<rocksdb::FileSystem> files);

  void begin(std::uint64_t cursor, std::uint64_t bytes_per_s);
  FileScrub progress() const;

 private:
  using Clock = std::chrono::steady_clock;
  struct Pass {
    std::uint64_t number = 0;
    std::uint64_t bytes_per_s = 0;
    FileScrub progress{};
    /// A pause lasts whole milliseconds, so a pass may catch up that much. More would be a burst.
    base::Pacer<Clock::time_point> reads{.credit = std::chrono::milliseconds(2)};
  };

  void run(Pass& pass);
  // These functions return false if the pass was replaced, or if the storage is being closed.
  bool scrub_remaining(Pass& pass);
  bool scrub(Pass& pass, const rocksdb::LiveFileMetaData& file);
  bool publish_and_wait(const Pass& pass, Clock::time_point until = {});

  Database& database_;
  const std::shared_ptr<rocksdb::FileSystem> files_;
  mutable std::mutex mutex_;
  std::uint64_t newest_pass_ = 0;
  FileScrub progress_;
  ThreadPool thread_{"dht-scrub", 1};
};

}  // namespace dht::rocks
