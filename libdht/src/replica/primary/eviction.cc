#include "replica/primary/eviction.h"

#include <vector>

namespace dht::replica {
namespace {

/// No other operation runs between the scan and this call. So the entries still have the versions that were found
/// unread, and the erases need no condition.
void erase_unread(PartitionCopy& copy, Sequencer& sequencer, const Intents& intents, const StorageScanResult& scanned,
                  ReplicaActions& effects) {
  if (scanned.error || !sequencer.status().is_serving()) {
    copy.next_to_evict = 0;
    return;
  }
  copy.next_to_evict = scanned.chunk.next == kScanEnd ? 0 : scanned.chunk.next;
  std::vector<StorageChange> erases;
  for (const ScannedEntry& unread : scanned.chunk.entries) {
    if (base::is_reserved_key(unread.key) || intents.is_promised(unread.key)) continue;
    erases.push_back(sequencer.end_of(unread.key, unread.entry, effects));
  }
  if (erases.empty()) return;
  effects.evicted += erases.size();
  copy.clock.next();  // a later put must be newer than the erases
  if (!sequencer.make_change(erases, ChangeCause::eviction, effects)) sequencer.await_change(kWholePartition);
}

}  // namespace

Eviction evict(PartitionCopy& copy, Sequencer& sequencer, const Intents& intents, std::size_t most_bytes,
               ReplicaActions& effects) {
  // If operations wait for the storage, leave this partition out: eviction would have to wait for them.
  if (!sequencer.status().is_serving() || !sequencer.turns().is_idle()) return {.ends_pass = true};
  const ScanCursor from = copy.next_to_evict;
  if (const auto scanned = copy.storage.scan_unread(from, most_bytes)) {
    // Positions are hashes, so a part of the positions has the same part of the entries.
    const double part = static_cast<double>(scanned->chunk.next - from) / static_cast<double>(kScanEnd);
    const Eviction done{.checked_bytes = part * static_cast<double>(copy.storage.statistics().bytes),
                        .ends_pass = scanned->chunk.next == kScanEnd};
    erase_unread(copy, sequencer, intents, *scanned, effects);
    return done;
  }
  sequencer.await<StorageScanResult>(
      {}, [&copy, &sequencer, &intents](const StorageScanResult& scanned, ReplicaActions& later) {
        erase_unread(copy, sequencer, intents, scanned, later);
      });
  return {.checked_bytes = static_cast<double>(most_bytes), .ends_pass = true};
}

}  // namespace dht::replica
