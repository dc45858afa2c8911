#include "replica/primary/eviction.h"

#include <string>
#include <vector>

namespace dht::replica {
namespace {

/// No other operation runs between the scan and this call. So the entries still have the versions that were found
/// unread, and the erases need no condition.
void erase_unread(const EvictionParts& parts, StorageScanResult scanned, ReplicaActions& effects) {
  const auto& [copy, sequencer, intents, transactions, garbage] = parts;
  if (scanned.error || !sequencer.status().is_serving()) {
    copy.next_to_evict = 0;
    return;
  }
  copy.next_to_evict = scanned.chunk.next == kScanEnd ? 0 : scanned.chunk.next;
  std::vector<ScannedEntry>& unread = scanned.chunk.entries;
  std::erase_if(unread, [&parts](const ScannedEntry& one) {
    return base::is_reserved_key(one.key) || parts.intents.is_promised(one.key);
  });
  if (unread.empty()) return;
  if (std::ranges::any_of(unread, [](const ScannedEntry& one) { return base::may_be_head(one.entry.version); }))
    return transactions.evict(unread, effects);
  std::vector<StorageChange> erases;
  for (const ScannedEntry& one : unread)
    erases.push_back(sequencer.end_of(one.key, one.entry, effects));
  effects.evicted += erases.size();
  copy.clock.next();  // a later put must be newer than the erases
  if (!sequencer.make_change(erases, ChangeCause::eviction, effects)) sequencer.await_change(kWholePartition);
}

bool has_garbage(const Sequencer& sequencer) noexcept { return sequencer.tally().value_or(Tally()).has_garbage(); }

}  // namespace

Eviction evict(const EvictionParts& parts, std::size_t most_bytes, ReplicaActions& effects) {
  const auto& [copy, sequencer, intents, transactions, garbage] = parts;
  // If operations wait for the storage, leave this partition out: eviction would have to wait for them.
  if (!sequencer.status().is_serving() || !sequencer.turns().is_idle()) return {.ends_pass = true};
  if (has_garbage(sequencer)) {
    const Seq before = copy.history.seq();
    garbage.sweep(effects);
    return {.ends_pass = copy.history.seq() == before};
  }
  const ScanCursor from = copy.next_to_evict;
  if (auto scanned = copy.storage.scan_unread(from, most_bytes)) {
    // Positions are hashes, so a part of the positions has the same part of the entries.
    const double part = static_cast<double>(scanned->chunk.next - from) / static_cast<double>(kScanEnd);
    const double checked_bytes = part * static_cast<double>(copy.storage.statistics().bytes);
    const bool is_last = scanned->chunk.next == kScanEnd;
    erase_unread(parts, *std::move(scanned), effects);
    return {.checked_bytes = checked_bytes, .ends_pass = is_last && !has_garbage(sequencer)};
  }
  sequencer.await<StorageScanResult>({}, [parts](StorageScanResult scanned, ReplicaActions& later) {
    erase_unread(parts, std::move(scanned), later);
  });
  return {.checked_bytes = static_cast<double>(most_bytes), .ends_pass = true};
}

}  // namespace dht::replica
