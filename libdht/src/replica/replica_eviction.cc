// Replica as primary: eviction. An evicted entry ends by an erase that is ordered and replicated like every other
// change, so no copy keeps the entry, and no later primary shows it again.
#include <vector>

#include "replica/replica.h"

namespace dht::replica {

Replica::Eviction Replica::evict(std::size_t most_bytes, ReplicaActions& effects) {
  // If operations wait for the storage, leave this partition out: eviction would have to wait for them.
  if (!is_serving() || !turns_.is_idle()) return {.ends_pass = true};
  const ScanCursor from = next_to_evict_;
  if (const auto scanned = storage_.scan_unread(from, most_bytes)) {
    // Positions are hashes, so a part of the positions has the same part of the entries.
    const double part = static_cast<double>(scanned->chunk.next - from) / static_cast<double>(kScanEnd);
    const Eviction done{.checked_bytes = part * static_cast<double>(storage_.statistics().bytes),
                        .ends_pass = scanned->chunk.next == kScanEnd};
    erase_unread(*scanned, effects);
    return done;
  }
  turns_.occupy(kWholePartition);
  storage_.await<StorageScanResult>([this](const StorageScanResult& scanned, ReplicaActions& later) {
    turns_.continue_with(kWholePartition, later, [&] { erase_unread(scanned, later); });
  });
  return {.checked_bytes = static_cast<double>(most_bytes), .ends_pass = true};
}

/// No other operation runs between the scan and this call. So the entries still have the versions that were found
/// unread, and the erases need no condition.
void Replica::erase_unread(const StorageScanResult& scanned, ReplicaActions& effects) {
  if (scanned.error || !is_serving()) {
    next_to_evict_ = 0;
    return;
  }
  next_to_evict_ = scanned.chunk.next == kScanEnd ? 0 : scanned.chunk.next;
  std::vector<StorageChange> erases;
  for (const ScannedEntry& unread : scanned.chunk.entries) {
    erases.push_back({.kind = StorageChange::Kind::erase, .key = unread.key});
    note_ended(unread.key, unread.entry, effects);
  }
  if (erases.empty()) return;
  effects.evicted += erases.size();
  clock_.next();  // a later put must be newer than the erases
  if (make_change(erases, ChangeCause::eviction, effects)) return;
  turns_.occupy(kWholePartition);
  storage_.await<StorageWriteResult>(
      [this, ticket = stored_.last()](const StorageWriteResult& written, ReplicaActions& later) {
        turns_.continue_with(kWholePartition, later, [&] { end_change(ticket, written, later); });
      });
}

}  // namespace dht::replica
