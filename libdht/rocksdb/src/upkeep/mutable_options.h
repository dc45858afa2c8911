// MutableOptions: the options of RocksDB that change while the database is open.
//
// Each change syncs two files and holds up writes meanwhile, so changes must be rare.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <rocksdb/db.h>

#include "disk_levels.h"

namespace dht::rocks {

class MutableOptions {
 public:
  /// The sizes with which the database was opened are the largest.
  explicit MutableOptions(rocksdb::DB& database);

  /// Scales the sizes of files to the disk, if they are off by more than a quarter.
  void fit_sizes(const DiskLevels& levels, std::uint64_t used_bytes);
  /// While RocksDB's own compactions are suspended, files on level 0 do not stop writes. Call this regularly.
  void suspend_compactions(bool suspends);
  bool is_suspended() const noexcept { return is_suspended_; }

 private:
  rocksdb::DB& database_;
  const FileSizes largest_;
  FileSizes sizes_;
  bool is_suspended_ = false;
};

}  // namespace dht::rocks
