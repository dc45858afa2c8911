// recount_after_damage: corrects what writes have left behind while a table file could not be read.
//
// A write that replaces an unreadable entry knows neither its size nor its expiry. So the old entry stays in the
// partition's statistics, and the key of its expiry stays on disk. Only a read of all entries can correct both.
//
// Thread rule: call it before any other thread uses the database. Waits for the disk.
#pragma once

#include <map>

#include <dht/log.h>

#include "database.h"
#include "open_batch.h"

namespace dht::rocks {

/// Returns the database's partitions, corrected if `TableDamage::needs_recount`. New damage ends the recount. If it
/// ends early, or if RocksDB takes no writes now, a later start repeats it.
std::map<StoredPartitionId, StoredPartitionState> recount_after_damage(Database& database, OpenBatch& batches,
                                                                       const LogSink& log);

}  // namespace dht::rocks
