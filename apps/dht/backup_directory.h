// BackupDirectory: names and finds the files of `dht backup`. A file counts only if it has such a name, is no link, and
// begins and ends as an export of the cluster in its name. Only one process at a time has this object for a directory.
//
// Thread rule: use an object from one thread at a time. Errors are thrown as CommandError.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "file.h"

namespace dht_tool {

/// Of a file that lacks elements of a collection. Such a file never counts as a backup.
inline constexpr const char* kDamagedSuffix = ".damaged";

struct BackupFile {
  std::filesystem::path path{};
  std::string cluster{};
  std::string scope{};  ///< such as `all keys` or `prefix "shop:" in database 0`
  std::uint64_t entries = 0;

  bool is_much_smaller_than(const BackupFile& other) const noexcept { return 2 * entries < other.entries; }
  /// True if the time in its name is more than an hour ahead, so that it sorts before later backups.
  bool is_dated_ahead() const;
};

/// In both lists the newest file comes first.
struct BackupListing {
  std::vector<BackupFile> backups{};
  std::vector<std::filesystem::path> damaged{};  ///< have the name of a backup, but are none or cannot be read
  /// The newest link with the name of a backup, or file with a further suffix such as .gz. May be empty.
  std::filesystem::path newest_skipped{};
};

/// Reads only the first and the last line of an export with any name. Nullopt if the file is no complete export.
std::optional<BackupFile> read_ends(const std::filesystem::path& path);

/// Needs no lock and no right to write.
BackupListing list_backups(const std::filesystem::path& directory);

class BackupDirectory {
 public:
  /// Creates the directory if it is missing, and waits for a backup that is running.
  explicit BackupDirectory(const std::filesystem::path& path);

  /// Such as DIR/dht-backup-20300131T120000.000Z-CLUSTER.jsonl. No file has this name yet.
  std::filesystem::path new_path(const std::string& cluster) const;
  /// The newest comes first. Prints a notice for each file that has the name of a backup, but is none.
  std::vector<BackupFile> list() const;
  void remove(const std::filesystem::path& file);
  /// Removes what killed runs have left behind.
  void remove_partial_files();

 private:
  const std::filesystem::path path_;
  File directory_;
  const bool is_locked_;
};

}  // namespace dht_tool
