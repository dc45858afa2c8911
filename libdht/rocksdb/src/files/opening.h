// inspect_files, open_rocks: check and measure RocksDB's files, and open them.
//
// Thread rule: plain functions.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <rocksdb/db.h>

#include "files/file_handle.h"
#include "files/tuning.h"
#include "files/unpartitioned_files.h"
#include "open_error.h"

namespace dht::rocks {

/// What an error message says about the files: that they are unchanged, or that all readable data is kept. Opening a
/// database for writing changes its files, because RocksDB moves the contents of the log into other files.
enum class FileChanges : unsigned char { as_they_were, all_that_is_readable };

/// See `make_lenient`.
enum class Opening : unsigned char { strict, lenient };

/// Keeps every other storage out of a directory. RocksDB's own lock does not, because within one process it compares
/// only the text of the path. A file system without `flock` has only RocksDB's lock.
class ExclusiveUse {
 public:
  /// Throws OpenError if the directory is in use.
  explicit ExclusiveUse(const std::string& directory);
  ~ExclusiveUse();
  ExclusiveUse(const ExclusiveUse&) = delete;
  ExclusiveUse& operator=(const ExclusiveUse&) = delete;

 private:
  const FileHandle directory_;
};

/// Returns the number of the last sync in the database, or zero if there is none. Throws OpenError if it cannot be
/// read.
std::uint64_t mark_in(rocksdb::DB& database, const std::string& directory, FileChanges kept);

/// Throws OpenError if the database's `mark` is below the number in the file `synced`.
void check_mark(std::uint64_t mark, std::uint64_t synced, const std::string& directory, FileChanges kept);

/// What the options for writing depend on.
struct CheckedFiles {
  UnpartitionedFiles old_files{};
  /// The last write in the table files.
  rocksdb::SequenceNumber flushed = 0;
  bool may_merge_start_files = false;  ///< see start_files.h
};

/// Checks the database. Throws OpenError if synced writes are missing or other damage is found. Opens the files only
/// for reading: opening them for writing would delete everything after the damage.
CheckedFiles inspect_files(const std::string& directory, std::uint64_t synced, const Tuning& tuning, Opening opening);

/// Opens the database for writing. Throws OpenError.
std::unique_ptr<rocksdb::DB> open_rocks(const std::string& directory, const rocksdb::Options& options);

/// Returns the error to throw for damaged files. `how` names the damage.
OpenError damaged(const std::string& directory, std::string_view how, FileChanges kept, bool may_be_in_table = false);

/// Returns the error to throw for a database that cannot be opened.
OpenError cannot_open(const std::string& directory, const rocksdb::Status& status, FileChanges kept);

}  // namespace dht::rocks
