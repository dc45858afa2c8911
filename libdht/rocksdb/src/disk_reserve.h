// DiskReserve: reserves disk space in files of its own, and decides whether the disk has room for clients' puts.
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

/// True if clients' puts must be refused. This begins when the free space is less than half of the reserve's size. It
/// ends when the free space is at least the reserve's size. The `missing` bytes, which the reserve lacks, do not count
/// as free. Puts are also refused while the disk has room for too few new files. `lacked_room` is the previous result.
bool lacks_room(bool lacked_room, const DiskSpace& space, std::uint64_t reserve, std::uint64_t missing) noexcept;

/// The kinds of writes that take space from the reserve.
enum class ReserveUse : unsigned char {
  compaction,  ///< may use only half of the reserve, because it can try again later
  log_or_flush,
};

class DiskReserve {
 public:
  /// `directory` need not exist yet. If `most_bytes` is 0, there is no reserve, and `is_full` is always false.
  /// `log` gets one warning if the reserve cannot be made although the disk has room.
  DiskReserve(std::string directory, std::uint64_t most_bytes, LogSink log = {});

  /// The size of the reserve when it is complete.
  std::uint64_t bytes() const noexcept { return bytes_; }
  /// True if clients' puts must be refused.
  bool is_full() const noexcept { return is_full_.load(std::memory_order_relaxed); }
  /// The free space at the last `check`, less the size of the reserve. Zero if there is no reserve.
  std::uint64_t room_bytes() const noexcept { return room_bytes_.load(std::memory_order_relaxed); }

  /// Frees as much disk space as a write of `bytes` needs, or a part of it. Returns false if the reserve has nothing
  /// left for `use`.
  bool free_bytes(std::uint64_t bytes, ReserveUse use) noexcept;
  /// Deletes one file of the reserve, so that another file can be created. Returns false if no file is left.
  bool free_file() noexcept;
  /// Checks the free space of the disk, and fills the reserve up as far as there is space. Call this only while the
  /// database is open: only then is the directory certainly not used by another process.
  void check() noexcept;

 private:
  // The caller of these functions must hold `mutex_`.
  /// The number of bytes that the reserve has now.
  std::uint64_t held_bytes() const noexcept;
  /// Fills the reserve up. Returns false if the disk has too little space for the whole reserve.
  bool fill_up() noexcept;
  void warn_once(const std::string& part, int error) noexcept;

  const std::string directory_;
  const std::vector<std::string> parts_;  ///< the paths of the files
  const std::uint64_t bytes_;
  LogSink log_;       ///< empty after the warning
  std::mutex mutex_;  ///< held while the files are changed
  std::atomic<bool> is_full_ = false;
  std::atomic<std::uint64_t> room_bytes_ = 0;
};

}  // namespace dht::rocks
