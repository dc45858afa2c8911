// DHT_ROCKSDB_BEFORE: selects the workarounds for older versions of RocksDB. libdht/doc/internals/rocksdb.md lists
// them.
#pragma once

#include <rocksdb/version.h>

#define DHT_ROCKSDB_BEFORE(major, minor) (ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR < (major)*100 + (minor))
