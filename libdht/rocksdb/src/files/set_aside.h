// SetAside: the damaged files of a data directory that was replaced.
//
// The folder `set-aside.new` says that the files must move into it. Each opening continues that move, and then renames
// the folder to `set-aside`. So after a crash no storage opens a part of the files. The file `replaced` keeps the time.
// The file `origin` moves with the data. Old files that are left at the next replacement move into `set-aside.kept`.
//
// Thread rule: `check` and `measure_room` from one thread at a time, the others from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include <dht/rocksdb.h>

#include "files/disk_reserve.h"

namespace dht::rocks {

/// Completes a requested move. Throws OpenError.
void finish_setting_aside(const std::string& directory);

class SetAside {
 public:
  explicit SetAside(const RocksdbOptions& options);

  ReplacementStatus status() const noexcept;
  /// See `Storage::request_set_aside`.
  std::error_code request() const noexcept;
  void request_removal() noexcept { must_remove_ = true; }
  void note_origin(const DataOrigin& origin) noexcept;
  /// Stores the origin and removes the old files if that was requested, and looks at the directory again.
  void check();
  /// Finds out whether as much data again, but at most `most_bytes`, would fit beside the present files.
  void measure_room(const DiskReserve& reserve, std::uint64_t most_bytes = UINT64_MAX);
  std::uint64_t old_bytes() const noexcept { return old_bytes_; }

 private:
  void update_origins();

  const RocksdbOptions options_;
  const std::string full_path_;
  std::atomic<bool> must_remove_ = false;
  std::atomic<bool> has_old_files_ = false;
  std::atomic<std::uint64_t> last_wall_ms_ = 0;
  std::atomic<std::uint64_t> missing_bytes_ = 0;
  std::atomic<std::uint64_t> old_bytes_ = 0;
  mutable std::mutex mutex_;  ///< guards the following fields, and is never held during I/O
  DataOrigin noted_origin_;
  DataOrigin origin_;
  DataOrigin old_origin_;
};

/// See `ReplacementStatus::is_unreadable`. Throws OpenError if another process uses the directory.
std::unique_ptr<Storage> make_unreadable_storage(const RocksdbOptions& options, const std::string& cause);

}  // namespace dht::rocks
