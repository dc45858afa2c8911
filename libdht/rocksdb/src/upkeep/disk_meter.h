// DiskMeter: measures how full the storage is, and decides whether clients' puts are refused.
//
// Used are the live and the staged table files, the write buffers and the MANIFEST. The output of a running compaction
// and the preallocated part of the log count as free, so that the figures do not swing.
//
// Thread rule: may be used from any thread. Only one thread at a time may call `measure`.
#pragma once

#include <atomic>
#include <cstdint>
#include <ctime>
#include <optional>
#include <string>
#include <unordered_map>

#include <dht/storage.h>

#include "database.h"
#include "disk_levels.h"
#include "files/set_aside.h"
#include "open_batch.h"

namespace dht::rocks {

class DiskMeter {
 public:
  /// Makes the first measurement.
  DiskMeter(std::string directory, Database& database, OpenBatch& batches, const SetAside& set_aside);

  /// Waits for the disk.
  void measure();
  /// Counts applied changes at their uncompressed size. Returns true if a measurement should now correct the count.
  bool note_write(std::uint64_t bytes) noexcept;
  /// Call this when the size of a staged file has changed. The next measurement counts it.
  void note_staged(std::uint64_t before, std::uint64_t after) noexcept { staged_bytes_ += after - before; }
  /// False if puts could be refused because the staged files must be written once more.
  bool has_room_to_stage() const noexcept;
  /// Only for the thread that calls `measure`.
  std::uint64_t manifest_bytes() const noexcept { return manifest_bytes_; }

  /// Empty if the storage has no reserve, or the system does not tell the size of the disk.
  std::optional<DiskUsage> usage() const noexcept;
  DiskLevels levels() const noexcept { return {capacity_bytes_, database_.reserve().bytes()}; }
  bool is_full() const noexcept;
  /// See `Storage::free_disk_bytes`.
  std::uint64_t room_bytes() const noexcept;

 private:
  struct FileBytes {
    std::uint64_t all = 0;
    std::uint64_t manifest = 0;
  };

  /// A table file is measured again only when its age has doubled, because there may be thousands.
  struct SettledFile {
    std::uint64_t bytes = 0;
    std::time_t valid_until = 0;
  };

  std::optional<FileBytes> measure_files();
  void measure_capacity();
  std::uint64_t used_bytes() const noexcept;

  const std::string directory_;
  Database& database_;
  OpenBatch& batches_;
  const SetAside& set_aside_;
  std::unordered_map<std::string, SettledFile> settled_files_;
  std::uint64_t last_capacity_sample_ = 0;
  std::uint64_t manifest_bytes_ = 0;
  bool lacks_files_ = false;

  std::atomic<std::uint64_t> written_bytes_ = 0;
  std::atomic<std::uint64_t> staged_bytes_ = 0;
  std::atomic<std::uint64_t> used_less_written_ = 0;  ///< wraps around
  std::atomic<std::uint64_t> measure_at_written_ = 0;
  std::atomic<std::uint64_t> capacity_bytes_ = 0;
  std::atomic<std::uint64_t> total_bytes_ = 0;
  std::atomic<bool> was_full_ = false;  ///< at the last measurement
};

}  // namespace dht::rocks
