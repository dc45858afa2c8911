// DiskReserve: reserves disk space in files of its own.
//
// Another program can fill the disk at any moment. If a write then finds no space, it takes space from the reserve
// (reserve_file_system.h). So erases, the node's own records and compaction work on a full disk. Each write frees only
// the bytes that it needs, because the other program could take any space beyond that. `check` fills the reserve up
// again.
//
// The reserve consists of several files. Deleting one of them frees an inode, so that another file can be created.
//
// Thread rule: may be used from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include <dht/log.h>

namespace dht::rocks {

/// The size and the free space of a disk, as the system reports them.
struct DiskSpace {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::uint64_t free_files = 0;  ///< how many files can be created; the largest number if there is no limit
};

/// Returns the size of the reserve: an eighth of the disk, but at most `most`.
std::uint64_t reserve_for(std::uint64_t total_bytes, std::uint64_t most) noexcept;

/// True if the disk has room for too few new files, so that puts must be refused. `lacked` is the previous result.
bool lacks_files(bool lacked, const DiskSpace& space) noexcept;

/// The kinds of writes that take space from the reserve.
enum class ReserveUse : unsigned char {
  compaction,  ///< may use only half of the reserve, because it can try again later
  log_or_flush,
};

class DiskReserve {
 public:
  /// `directory` need not exist yet. If `most_bytes` is 0, there is no reserve.
  /// `log` gets one warning if the reserve cannot be made although the disk has room.
  /// `max_disk_bytes` is that of RocksdbOptions.
  DiskReserve(std::string directory, std::uint64_t most_bytes, LogSink log = {}, std::uint64_t max_disk_bytes = 0);

  /// The size of the reserve when it is complete.
  std::uint64_t bytes() const noexcept { return bytes_; }
  /// The number of bytes that the reserve has now.
  std::uint64_t held_bytes() const noexcept;
  /// See DiskUsage.
  std::uint64_t unreserved_bytes() const noexcept { return unreserved_bytes_; }
  /// The largest number if there is no limit.
  std::uint64_t max_disk_bytes() const noexcept { return max_disk_bytes_; }
  /// Tells `compaction_room_bytes` how much is left of `max_disk_bytes`.
  void limit_free_bytes(std::uint64_t bytes) noexcept { most_free_bytes_ = bytes; }
  /// True if writes have taken space from the reserve, and `check` could not yet give it back.
  bool is_short() const noexcept { return is_short_.load(std::memory_order_relaxed); }
  /// Asks the system. No bytes are free while a quota keeps the reserve short.
  std::optional<DiskSpace> space() const noexcept;
  /// The free space, and what a compaction may take from the reserve. Asks the system.
  std::uint64_t compaction_room_bytes() const noexcept;

  /// Frees as much disk space as a write of `bytes` needs, or a part of it. Returns false if the reserve has nothing
  /// left for `use`.
  bool free_bytes(std::uint64_t bytes, ReserveUse use) noexcept;
  /// Deletes one file of the reserve, so that another file can be created. Returns false if no file is left.
  bool free_file() noexcept;
  /// Fills the reserve up as far as there is space. Call this only while the
  /// database is open: only then is the directory certainly not used by another process.
  void check() noexcept;

 private:
  // The caller of these functions must hold `mutex_`.
  /// Fills the reserve up. Returns false if the disk has too little space for the whole reserve.
  bool fill_up() noexcept;
  void warn_once(const std::string& part, int error) noexcept;

  const std::string directory_;
  const std::vector<std::string> parts_;  ///< the paths of the files
  const std::uint64_t max_disk_bytes_;
  const std::uint64_t bytes_;
  LogSink log_;       ///< empty after the warning
  std::mutex mutex_;  ///< held while the files are changed
  std::atomic<bool> is_short_ = false;
  std::atomic<bool> is_over_quota_ = false;
  std::atomic<std::uint64_t> unreserved_bytes_ = 0;
  std::atomic<std::uint64_t> most_free_bytes_ = max_disk_bytes_;
  /// True if all parts were filled since the reserve was last used. A file system may show the blocks late, or never.
  bool is_filled_ = false;
};

}  // namespace dht::rocks
