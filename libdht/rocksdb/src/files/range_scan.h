// scan_range: visits the keys of a range of the database. This is the only code that uses RocksDB's iterators, because
// they need a workaround.
//
// Thread rule: may be called from any thread. Waits for the disk.
#pragma once

#include <string_view>

#include <rocksdb/db.h>

#include <dht/function.h>

namespace dht::rocks {

/// Gets a key and its value, which are valid only during the call. Returns false to end the scan.
using RangeVisitor = Function<bool(std::string_view key, std::string_view value)>;

/// Before RocksDB 8.7, a scan looks up each key of a dropped partition to hide it, until a compaction removes the key.
enum class DroppedKeys : unsigned char { hide, may_show };

/// Visits the keys from `begin` up to, but without, `end`, in ascending order. The scan may or may not see a write that
/// runs at the same time. What the scan has visited before an error is right.
rocksdb::Status scan_range(rocksdb::DB& database, std::string_view begin, std::string_view end, RangeVisitor visit,
                           DroppedKeys dropped = DroppedKeys::hide);

/// Visits the keys that other table files than `file_number` have, if a lookup can read them. The lookup also keeps out
/// values that this file has replaced or deleted.
void scan_beside_file(rocksdb::DB& database, std::uint64_t file_number, std::string_view begin, std::string_view end,
                      RangeVisitor visit);

}  // namespace dht::rocks
