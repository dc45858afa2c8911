// Expiry: decides which entries have expired at a primary.
//
// Only the primary ends such an entry, by an erase that is numbered and replicated like any other change. An operation
// that meets the entry first makes this erase. So nobody is told that the entry is gone before every copy has the
// erase, and no copy shows the entry again.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replica/primary/intents.h"
#include "replica/primary/sequencer.h"

namespace dht::replica {

class Expiry {
 public:
  Expiry(PartitionCopy& copy, Sequencer& sequencer, const Intents& intents) noexcept
      : copy_(copy), sequencer_(sequencer), intents_(intents) {}

  /// Entries that exist now do not expire for `ReplicaOptions::grace`, because their clients could not renew them
  /// while nobody served. Newer entries expire on time. Call this when the replica begins to serve. `note_lease`
  /// calls it after a time without a lease. The grace runs on the steady clock, because the leader may correct this
  /// node's cluster time just after a restart. See also `ReplicaOptions::overdue_after`.
  void begin_grace(Instant since) noexcept;
  void note_lease(const ClusterTime& time) noexcept {
    if (time.lease_since > grace_since_) begin_grace(time.lease_since);
  }
  bool is_in_grace(Instant now) const noexcept { return grace_left(now) > Duration{0}; }
  /// True if the entry has expired and may be ended now.
  bool may_end(std::string_view key, const StoredEntry& entry, const ClusterTime& time) noexcept;
  /// Call it if an intent keeps an expired entry. Otherwise the sweep would find that entry again and again.
  void postpone(const ClusterTime& time) noexcept { postponed_to_ms_ = time.now_ms + kPostponementMs; }
  /// Entries whose expiry is at or before this cluster time are overdue.
  std::uint64_t overdue_up_to_ms(const ClusterTime& time) const noexcept;
  /// Erases the entries of `scanned` that may expire, and removes them from it. A head must be read before it is
  /// erased. So the chunk ends before the first entry that may be one, and the result has the keys of such entries.
  std::vector<std::string> erase_expired(StorageScanResult& scanned, const ClusterTime& time, ReplicaActions& effects);
  /// Before this cluster time no entry must be ended.
  std::uint64_t next_expiry_ms(const ClusterTime& time) const noexcept;
  /// False if no stored entry is overdue.
  bool may_have_overdue(const ClusterTime& time) const noexcept {
    return copy_.storage.next_expiry_ms() <= overdue_up_to_ms(time);
  }

 private:
  static constexpr std::uint64_t kPostponementMs = 100;

  Duration grace_left(Instant now) const noexcept { return grace_since_ + copy_.options.grace - now; }

  PartitionCopy& copy_;
  Sequencer& sequencer_;
  const Intents& intents_;
  std::uint64_t postponed_to_ms_ = 0;
  Instant grace_since_{};    ///< when the last grace began
  Version grace_up_to_ = 0;  ///< entries up to this version are older than the grace
};

}  // namespace dht::replica
