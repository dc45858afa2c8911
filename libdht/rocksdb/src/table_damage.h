// TableDamage: the first damage that was found in a table file. The file `damaged` keeps it for later processes.
//
// Thread rule: may be used from any thread. Only `is_found` and `text` never wait for the disk.
#pragma once

#include <atomic>
#include <mutex>
#include <string>
#include <string_view>

namespace dht::rocks {

class TableDamage {
 public:
  /// Loads what an earlier process has found. `directory` need not exist yet.
  explicit TableDamage(std::string directory);

  /// `cause` is the text of RocksDB's error. It replaces an earlier cause only if that names no file.
  void note(std::string_view cause);
  /// Writes the file if that is due. Call this regularly, because the disk may have been full.
  void save();
  bool is_found() const noexcept { return is_found_; }
  /// See `Storage::damage`.
  std::string text() const;

 private:
  const std::string directory_;
  std::atomic<bool> is_found_ = false;
  mutable std::mutex text_mutex_;
  std::string text_;
  std::mutex saving_mutex_;
  std::string saved_;
};

}  // namespace dht::rocks
