// TableDamage: the first damage that was found in a table file. The file `damaged` keeps it for later processes.
// The empty file `recount` comes with it, and stays when the operator deletes `damaged`: see upkeep/count_check.h.
//
// Thread rule: may be used from any thread. Only `is_found`, `file_number` and `text` never wait for the disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>

namespace dht::rocks {

/// Shortens the text of a damage, which travels in heartbeats and in JSON, and may come from a damaged file.
std::string printable_clause(std::string text);

class TableDamage {
 public:
  /// Loads what an earlier process has found. `directory` need not exist yet.
  explicit TableDamage(std::string directory);

  /// `cause` is the text of RocksDB's error. It replaces an earlier cause only if that names no file.
  void note(std::string cause);
  /// Writes the files if that is due. Call this regularly, because the disk may have been full.
  void save();
  bool is_found() const noexcept { return is_found_; }
  /// Zero if no cause has named a file.
  std::uint64_t file_number() const noexcept { return file_number_; }
  /// See `Storage::damage`.
  std::string text() const;
  /// True if there was damage, and is none now.
  bool needs_recount() const;
  /// Call this when the results of the recount are durable.
  void note_recounted();

 private:
  const std::string directory_;
  std::atomic<bool> is_found_ = false;
  std::atomic<std::uint64_t> file_number_ = 0;
  mutable std::mutex text_mutex_;
  std::string text_;
  std::mutex saving_mutex_;
  std::string saved_;
  bool has_saved_recount_ = false;
};

}  // namespace dht::rocks
