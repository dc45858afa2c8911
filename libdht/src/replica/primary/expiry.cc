#include "replica/primary/expiry.h"

#include <algorithm>
#include <chrono>
#include <vector>

namespace dht::replica {
namespace {

/// A scan ends early when its erases have about this size, because they travel in one message.
constexpr std::size_t kMostErasedBytesOfScan = std::size_t{256} * 1024;

}  // namespace

void Expiry::begin_grace(Instant since) noexcept {
  grace_since_ = since;
  grace_up_to_ = copy_.clock.last();
}

bool Expiry::may_end(std::string_view key, const StoredEntry& entry, const ClusterTime& time) noexcept {
  if (entry.expires_at_ms == 0 || entry.expires_at_ms > time.now_ms) return false;
  note_lease(time);
  if (intents_.is_promised(key)) return false;
  if (entry.expires_at_ms <= overdue_up_to_ms(time)) return true;
  return entry.version > grace_up_to_ || !is_in_grace(time.at);
}

std::uint64_t Expiry::overdue_up_to_ms(const ClusterTime& time) const noexcept {
  return time.now_ms - std::min(time.now_ms, static_cast<std::uint64_t>(copy_.options.overdue_after.count()));
}

std::uint64_t Expiry::next_expiry_ms(const ClusterTime& time) const noexcept {
  if (!sequencer_.status().is_serving()) return PartitionStorage::kNeverExpires;
  const std::uint64_t next_ms = std::max(copy_.storage.next_expiry_ms(), intents_.empty() ? 0 : postponed_to_ms_);
  const auto grace_ms = std::chrono::ceil<std::chrono::milliseconds>(grace_left(time.at)).count();
  if (grace_ms <= 0) return next_ms;
  const std::uint64_t grace_end_ms = time.now_ms + static_cast<std::uint64_t>(grace_ms);
  if (next_ms >= grace_end_ms) return next_ms;
  return std::min(grace_end_ms, next_ms + static_cast<std::uint64_t>(copy_.options.overdue_after.count()));
}

std::vector<std::string> Expiry::erase_expired(StorageScanResult& scanned, const ClusterTime& time,
                                               ReplicaActions& effects) {
  if (scanned.error) return {};
  ScanChunk& chunk = scanned.chunk;
  std::vector<StorageChange> erases;
  std::vector<std::string> unread;
  std::size_t erased_bytes = 0;
  for (const ScannedEntry& found : chunk.entries) {
    if (!may_end(found.key, found.entry, time)) continue;
    const bool is_full = erased_bytes >= kMostErasedBytesOfScan;
    if (is_full || base::may_be_head(found.entry.version)) chunk.next = std::min(chunk.next, found.at);
    if (is_full) continue;
    erased_bytes += sizeof(StorageChange) + found.key.size();
    if (base::may_be_head(found.entry.version)) {
      unread.push_back(found.key);
    } else {
      erases.push_back(sequencer_.end_of(found.key, found.entry, effects));
    }
  }
  if (erased_bytes == 0) return {};
  if (sequencer_.may_answer() && !erases.empty()) {
    effects.expired += erases.size();
    copy_.clock.next();  // a later put must be newer than the erases
    const auto written = sequencer_.make_change(erases, ChangeCause::expiry, effects);
    if (written) scanned.error = written->error;
    if (!written) sequencer_.await_change(kWholePartition);
  }
  if (scanned.error || !sequencer_.may_answer() || (!unread.empty() && !sequencer_.tally())) {
    scanned = {.error = Errc::not_applied};
    return {};
  }
  std::erase_if(chunk.entries, [&](const ScannedEntry& found) {
    return found.at >= chunk.next || may_end(found.key, found.entry, time);
  });
  return unread;
}

}  // namespace dht::replica
