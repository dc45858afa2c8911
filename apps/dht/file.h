// File: an open file or standard stream. ReplacingFile: a new file that replaces an old one when it is complete.
// All errors are thrown as CommandError, with the name of the file.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace dht_tool {

class File {
 public:
  /// Opens a file for reading. "-" is the standard input.
  static File open(const std::string& path);
  /// Makes a file without a name in `directory`. The default is $TMPDIR, or /var/tmp.
  static File temporary(std::string directory = {});

  /// Takes ownership of `descriptor`. If it is negative, throws the error in `errno`.
  File(int descriptor, std::string name);
  ~File();
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  const std::string& name() const noexcept { return name_; }
  /// Returns the size if this is a regular file whose position is 0. Otherwise returns zero, because after `rewind` the
  /// same bytes could not be read again.
  std::size_t size_if_rewindable() const;
  void rewind();
  /// Reads to the end, and passes each piece to `take`.
  void read(const std::function<void(std::string_view)>& take);
  /// Does not move the position.
  std::string read_at(std::uint64_t offset, std::size_t bytes) const;
  std::string read_all(std::size_t max_bytes);
  void write(std::string_view bytes);
  void sync();
  /// Makes the next read come from the disk. Call it after `sync`.
  void drop_cache();
  /// Waits for an exclusive lock, and calls `before_waiting` if another process has it. Returns false if the file
  /// system has no locks.
  bool lock(const std::function<void()>& before_waiting);
  void let_all_read();

 private:
  int descriptor_;
  std::string name_;
};

class ReplacingFile {
 public:
  /// Only the owner may read the new file. "-", pipes and devices are written directly.
  explicit ReplacingFile(const std::string& path);
  /// Removes the new file unless `commit` has succeeded.
  ~ReplacingFile();

  const std::string& partial_path() const noexcept { return partial_path_; }
  void write(std::string_view bytes) { file_.write(bytes); }
  void let_all_read() {
    if (!partial_path_.empty()) file_.let_all_read();
  }
  /// Syncs the file, and reads it back from the disk.
  void read_back(const std::function<void(std::string_view)>& take);
  /// The new file will replace the one with this further suffix instead.
  void add_suffix(std::string_view suffix) { final_path_ += suffix; }
  /// Gives the new file its name. The file and the name are then on disk.
  void commit();

 private:
  int create(const std::string& path);

  std::string final_path_;
  std::string partial_path_;  ///< empty if there is nothing to rename
  File file_;
};

void write_standard_output(std::string_view bytes);

}  // namespace dht_tool
