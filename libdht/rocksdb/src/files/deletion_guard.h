// with_deletion_guard: makes a file system that keeps RocksDB from deleting files that are still needed.
//
// Thread rule: the result may be used from any thread.
#pragma once

#include <memory>

#include <rocksdb/file_system.h>

namespace dht::rocks {

enum class KeptFiles : unsigned char {
  /// The MANIFEST that the file CURRENT names. Before 9.5, RocksDB may delete it after a failed write of the next one.
  current_manifest,
  /// For a database that is open for reading. Some versions delete the files that a damaged MANIFEST does not name.
  all,
};

std::shared_ptr<rocksdb::FileSystem> with_deletion_guard(const std::shared_ptr<rocksdb::FileSystem>& below,
                                                         KeptFiles kept);

}  // namespace dht::rocks
