// compact_partitions: brings the tombstones and deleted ranges of some partitions down to their entries, without
// rewriting the files of other partitions on the last level. No file is deleted directly, so a crash needs no care.
//
// Before 8.1, RocksDB puts a deleted range into the file of the key before it, and so would rewrite the neighbours. So
// each partition gets a *boundary key*, at which a file can begin. Such a key that a crash leaves behind is harmless.
//
// Thread rule: one call at a time, and none beside a StepwiseCompaction. Waits for the disk.
#pragma once

#include <span>

#include <rocksdb/db.h>

#include <dht/storage.h>

#include "files/file_boundaries.h"

namespace dht::rocks {

/// `partitions` must be sorted. One is skipped unless it `is_due` at its turn. Returns false if the compaction was
/// cancelled, or has failed.
bool compact_partitions(rocksdb::DB& database, FileBoundaries& boundaries, const rocksdb::CompactRangeOptions& options,
                        std::span<const StoredPartitionId> partitions, Function<bool(StoredPartitionId)> is_due);

}  // namespace dht::rocks
