// Eviction at a primary. An evicted entry ends by an erase that is ordered and replicated like every other change, so
// no copy keeps the entry, and no later primary shows it again.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstddef>

#include "replica/primary/garbage_collector.h"
#include "replica/primary/transactions.h"

namespace dht::replica {

struct Eviction {
  double checked_bytes = 0;  ///< about how many bytes of keys and values were checked
  bool ends_pass = false;    ///< the last entry was checked, or none can be checked now
};

struct EvictionParts {
  PartitionCopy& copy;
  Sequencer& sequencer;
  const Intents& intents;
  Transactions& transactions;
  GarbageCollector& garbage;
};

/// Checks about `most_bytes` of the entries, and erases those that `PartitionStorage::scan_unread` finds. The next
/// call goes on from there. The end of a head frees almost nothing, so any garbage is swept first.
Eviction evict(const EvictionParts& parts, std::size_t most_bytes, ReplicaActions& effects);

}  // namespace dht::replica
