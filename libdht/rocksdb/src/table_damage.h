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

  /// `cause` is the text of RocksDB's error.
  void note(std::string_view cause);
  /// Writes the file if that is due. Call this regularly, because the disk may have been full.
  void save();
  bool is_found() const noexcept { return is_found_; }
  /// See `Storage::damage`.
  std::string text() const { return is_found_ ? text_ : std::string(); }

 private:
  const std::string directory_;
  std::mutex mutex_;
  std::string text_;  ///< does not change after `is_found_` is set
  std::atomic<bool> is_found_ = false;
  bool is_saved_ = false;
};

}  // namespace dht::rocks
