// check_counts: makes the record of each partition agree with its entries, before the storage serves.
//
// Reads and drops trust the count in the record. Each start removes the orphans that a lost end of the log has left
// (orphans.h). A start also reads all entries in two cases:
// - A table file was unreadable earlier. A write that replaces an unreadable entry knows neither its size nor its
//   expiry, so the old entry stays in the count, and the key of its expiry stays on disk.
// - An earlier release has used the directory, and may have stored a copy on top of orphans. A partition then has more
//   entries than its count. Only another copy can tell which of them are right, so that is reported as damage.
//
// Thread rule: call it before any other thread uses the database. Waits for the disk.
#pragma once

#include <dht/log.h>

#include "database.h"
#include "open_batch.h"

namespace dht::rocks {

/// Returns the database's partitions. A damaged directory is left as it is. If the check ends early, or if RocksDB
/// takes no writes now, a later start continues it, or after damage repeats it. The corrections may then still be in
/// `batches`.
PartitionRecords check_counts(Database& database, OpenBatch& batches, const LogSink& log);

}  // namespace dht::rocks
