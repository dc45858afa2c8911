// remove_orphans: deletes the entries of each partition whose record counts none.
//
// The MANIFEST records an ingested file, and the log records the count of its entries. If the disk keeps the first and
// loses the second, these entries are *orphans*: no drop removes them, and the next copy would be stored on top of
// them. A copy is staged only into a blank partition, so deleting them restores exactly the state that the log has.
//
// Thread rule: call it before any other thread uses the database. Waits for the disk.
#pragma once

#include <dht/log.h>

#include "database.h"
#include "open_batch.h"

namespace dht::rocks {

enum class OrphanSearch : unsigned char {
  quick,     ///< reads one key of a partition, and only where the last level has a file
  thorough,  ///< also finds what release 0.7.0 has ingested beside the keys of a dropped copy
};

/// The deletions go to `batches`. Returns false if a table file cannot be read.
bool remove_orphans(Database& database, OpenBatch& batches, const PartitionRecords& partitions, OrphanSearch search,
                    const LogSink& log);

}  // namespace dht::rocks
