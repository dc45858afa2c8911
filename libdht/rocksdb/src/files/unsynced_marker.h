// UnsyncedMarker: the empty file `unsynced`, which says that answered writes may be missing from the directory.
//
// The file exists while a process runs without syncs. If a start finds the file, the directory is suspect, and the file
// stays until the node has compared its copies.
//
// Thread rule: `is_suspect` and `note_compared` from any thread, the others from one thread at a time.
#pragma once

#include <atomic>
#include <string>

#include "files/disk_reserve.h"

namespace dht::rocks {

/// False if that cannot be determined.
bool has_unsynced_marker(const std::string& directory);

class UnsyncedMarker {
 public:
  /// Create this before the first write, while no other process can use the directory. Throws OpenError.
  UnsyncedMarker(const std::string& directory, bool sync_answers, DiskReserve& reserve);

  bool is_suspect() const noexcept { return is_suspect_; }
  void note_compared() noexcept { is_suspect_ = false; }
  /// Call this only if every answered write of this process is durable, and every later one will be.
  void remove_unless_suspect() noexcept;

 private:
  const std::string path_;
  bool exists_;
  std::atomic<bool> is_suspect_;
};

}  // namespace dht::rocks
