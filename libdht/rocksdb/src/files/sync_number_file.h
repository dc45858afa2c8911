// SyncNumberFile: the file `synced`, which holds the number of the last sync of the log. It shows whether confirmed
// writes are missing from the log.
//
// After a crash of the machine the end of the log may be damaged. Writes after the damage were never confirmed, so
// recovery stops at the damage without an error. If the disk damages the log later, recovery also stops at the damage,
// but then confirmed writes are lost. To detect this case, each sync has a number. The number is written to the log
// just before the sync, and to this file after the sync. If the last number in the log is lower than the number in this
// file, confirmed writes are missing.
//
// This file is never synced, so its number may be too low, but never too high. After a crash of the machine the file
// may also be missing or damaged while the log is fine. So a file without a valid checksum is ignored, and the storage
// opens. If the number is too low or ignored, a lost end of the log may stay undetected. See also log_history.h.
//
// The file also says up to which partition the counts of entries were checked (upkeep/count_check.h). That part has a
// checksum over the number, too. Release 0.7.0 rewrites only the number, so each of its runs voids the check.
//
//   number(8) checksum(8) cluster(8) partition(8) checksum(8)
//
// Thread rule: one thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <dht/storage.h>

#include "files/file_handle.h"

namespace dht::rocks {

/// At most so many numbers are written between two syncs: one with a batch that RocksDB had refused, one with the open
/// batch, and one alone. So a number in the log proves that the number which is lower by this count has been synced.
inline constexpr std::uint64_t kMostNumbersOfOneSync = 3;

/// Sorts after every partition.
inline constexpr StoredPartitionId kAllChecked{ClusterId{UINT64_MAX}, UINT32_MAX};

/// The number in the file, or nullopt if the file is missing or damaged.
std::optional<std::uint64_t> read_sync_file(const std::string& directory);

/// The file `closed` has the last number of a storage that was closed cleanly, and exists only until the next opening.
/// A lost file, a lost end of the log, and a run of an older release thus all look like an unclean stop.
void write_closed_file(const std::string& directory, std::uint64_t number) noexcept;
/// Returns the number in that file, and removes the file.
std::optional<std::uint64_t> take_closed_file(const std::string& directory);

class SyncNumberFile {
 public:
  /// Opens the file and writes `number`. Later numbers then need no new disk space. Throws OpenError.
  SyncNumberFile(const std::string& directory, std::uint64_t number);
  /// Writes the number of a sync. Call this after the sync, never before. Errors are ignored, because the file may have
  /// an older number.
  void write(std::uint64_t number) noexcept;
  /// The counts of all partitions before this one were checked.
  StoredPartitionId first_unchecked() const noexcept { return first_unchecked_; }
  void note_checked_before(StoredPartitionId partition) noexcept;

 private:
  bool save() const;

  FileHandle file_;
  std::uint64_t number_;
  StoredPartitionId first_unchecked_;
};

}  // namespace dht::rocks
