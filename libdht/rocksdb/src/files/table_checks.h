// with_table_checks: makes a file system that reports each kind of damage to a table file as Corruption.
//
// RocksDB gives a failed read the same status as a failed write, but the storage survives only the former. The footer
// has no checksum in table format 5, so this file system checks its fields before RocksDB trusts them.
//
// Thread rule: the result may be used from any thread.
#pragma once

#include <memory>

#include <rocksdb/file_system.h>

namespace dht::rocks {

std::shared_ptr<rocksdb::FileSystem> with_table_checks(const std::shared_ptr<rocksdb::FileSystem>& below);

}  // namespace dht::rocks
