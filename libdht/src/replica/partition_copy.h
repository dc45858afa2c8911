// PartitionCopy: what a replica has in every role: its entries, its place in the partition's history, and its journal.
//
// Durable storage: every change is stored together with the replica's new state (stored_replica_state.h). A replica
// stores a fact before others rely on it: a new primary stores its term, then serves; a backup stores its position,
// then reports it.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/membership.h>
#include <dht/storage.h>

#include "base/accounting/large_values.h"
#include "model/hybrid_clock.h"
#include "model/tree/paging.h"
#include "replica/erase_history.h"
#include "replica/given_grants.h"
#include "replica/journal.h"
#include "replica/ledger_format.h"
#include "replica/replica_actions.h"
#include "replica/replica_runner.h"
#include "replica/replication_log.h"
#include "replica/scan_meter.h"
#include "replica/storage_calls.h"
#include "replica/stored_replica_state.h"
#include "replica/transaction_memory.h"
#include "replica/write_records.h"

namespace dht::replica {

/// The history keeps whole values, so a patch does not save memory, and a stalled backup's queue does not fill. Beyond
/// so many uncommitted bytes of a node, whole values are sent, which makes `StorageCalls::must_refuse` limit them.
inline constexpr std::uint64_t kMostPatchedBytesInFlight = std::uint64_t{32} << 20U;

/// For the HeldChanges of all old copies of a node.
inline constexpr std::uint64_t kMostHeldCatchUpBytes = std::uint64_t{32} << 20U;

struct ReplicaOptions {
  std::size_t chunk_bytes = 16 * 1024;  ///< size of the keys and values in one chunk of a scan
  /// The limit of unacknowledged chunks to one learner. Live writes do not count, because they could otherwise stop
  /// the copy. The session limits the sum of all streams to a node.
  std::size_t window_bytes = 512 * 1024;
  /// The size of one range when a learner's old copy is compared with the primary's entries. Each range has one digest.
  std::size_t range_bytes = 4 * 1024;
  /// How many changed keys the replica remembers for followers that return after an absence. Durable storage only.
  std::size_t indexed_keys = 4096;
  std::uint64_t scan_seed = 0;  ///< the `PartitionOptions::scan_seed` of the replica's storage
  /// After a takeover, and after a time without a lease, entries do not expire for this time: see `Expiry`.
  Duration grace = std::chrono::seconds(2);
  /// An entry that expired this long ago is *overdue*: no grace protects it.
  std::chrono::milliseconds overdue_after = std::chrono::seconds(5);
  JournalBudget* journal_budget = nullptr;              ///< null means no limit
  std::size_t max_value_bytes = kDefaultMaxValueBytes;  ///< for the results of edits
  std::size_t limit_factor = 1;                         ///< see `base::partition_limit_factor`
  IndexContext* indexes = nullptr;                      ///< null if no prefix is indexed
  ScanMeter* scan_meter = nullptr;
  base::LargeValues* large_values = nullptr;
  RecordBudget* record_budget = nullptr;
  std::size_t flat_collection_bytes = kFlatCollectionBytes;  ///< see `base::Paging`
  RequestMemory* patched_memory = nullptr;          ///< see kMostPatchedBytesInFlight; null means that no patch is sent
  RequestMemory* catch_up_memory = nullptr;         ///< see kMostHeldCatchUpBytes; null means that nothing is held
  TransactionMemory* transaction_memory = nullptr;  ///< null means no limit
  EraseBudget* erase_budget = nullptr;
  const std::atomic<bool>* shares_keys = nullptr;  ///< true from kSharedKeysProtocol on; null means true

  bool has_shared_keys() const noexcept { return shares_keys == nullptr || *shares_keys; }
  /// Call this for each value that a client reads or writes.
  void note_value(std::string_view key, std::string_view value) const {
    if (value.size() >= base::LargeValues::kLeastBytes && large_values != nullptr) note_large_value(key, value);
  }

  /// The same for a change. A tree counts with the size of its flat form.
  void note_change(const StorageChange& change) const {
    const bool may_count = change.value.size() >= base::LargeValues::kLeastBytes || base::may_be_head(change.version);
    if (may_count && large_values != nullptr) note_large_change(change);
  }

 private:
  void note_large_value(std::string_view key, std::string_view value) const;
  void note_large_change(const StorageChange& change) const;
};

/// The upper bound of the cluster time. Expiries and remaining times count from it, so that no entry expires early.
inline std::uint64_t upper_bound_ms(const ClusterTime& time) noexcept { return time.now_ms + time.uncertainty_ms; }

/// The time of a client's operation. A write gets its version from `wall_ms`.
struct OperationTime {
  std::uint64_t wall_ms = 0;
  ClusterTime cluster{};
};

enum class Role { learner, backup, primary };

/// What keeps a copy from serving alone after an unclean stop; see leader/integrity/suspect_partitions.h.
enum class PendingCheck : std::uint8_t {
  none,
  uncompared,  ///< the disk may have lost synced writes. A primary takes over, but opens only after a comparison
  restored,    ///< the former process may also have served in the term of the map, so a primary stays stopped
};

struct PartitionCopy {
  /// The progress of one joining node's merge into this partition; see wire::LastMergedBatch.
  struct MergeProgress {
    std::uint64_t number = 0;
    Revision by = 0;
  };

  /// Reads the state that a durable storage has from before a restart.
  PartitionCopy(PartitionId id, std::unique_ptr<PartitionStorage> entries, ReplicaRunner& runner, CopyOwner& replica,
                const ReplicaOptions& settings);

  /// The position up to which this copy can be used without the primary. For an old copy that is being brought up to
  /// date, this is its former position. Nullopt for an incomplete new copy.
  std::optional<ReplicaPosition> usable_at() const noexcept {
    return is_complete ? std::optional(history.position()) : patched_from;
  }
  /// True if a change of the key is recorded for each member of a transaction, with its events.
  bool is_watched(std::string_view key) const noexcept {
    return journal.has_feeds() && options.has_shared_keys() && journal.covers(key);
  }
  std::vector<wire::LastMergedBatch> last_merged_batches() const;
  void note_merge(const wire::LastMergedBatch& mark);
  /// The encoded state as it will be after the next change; empty if the storage is not durable.
  std::string state_after(const std::vector<wire::LastMergedBatch>& merged) const;
  std::string state_after(const wire::StreamPiece& piece) const;
  /// Gives the storage `changes`, with the state after them. `next` is the argument of `state_after`.
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, const auto& next) {
    const LedgerState before = std::exchange(ledger, ledger_state_after(ledger, changes));
    auto written = storage.apply(changes, state_after(next));
    if (written && written->error) {
      ledger = before;
    } else {
      erases.note(changes);
    }
    return written;
  }
  /// Makes the present state durable, then calls `then`.
  void persist(SyncPurpose purpose, Function<void(ReplicaActions&)> then, ReplicaActions& effects);
  void sync_then(SyncPurpose purpose, auto then, ReplicaActions& effects) {
    is_durable ? sync_storage(purpose, std::move(then), effects) : then(effects);
  }

  const PartitionId partition;
  const ReplicaOptions options;
  CopyOwner& owner;
  Role role = Role::learner;
  Epoch epoch = 0;               ///< of the partition, in the map that gave the role
  wire::StreamId stream;         ///< the stream that this replica follows; at a primary, its own term
  std::uint32_t min_copies = 1;  ///< see `CopySettings::minimum`
  bool is_suspect = false;       ///< the copy may have lost acknowledged writes, and has not caught up since
  PendingCheck pending_check = PendingCheck::none;

  // The state that is stored with the entries. History, clock and merges are also sent with every copy.
  bool is_complete = false;  ///< the copy has every change up to its position
  LedgerState ledger = LedgerState::absent;
  /// The former position of an old copy that is being brought up to date. The copy has every change up to this
  /// position.
  std::optional<ReplicaPosition> patched_from;
  ReplicationLog history;
  base::HybridClock clock;
  std::map<NodeId, MergeProgress> merges;

  // These outlast the terms of a primary.
  Journal journal{options.journal_budget, options.scan_seed};
  WriteRecords records{options.record_budget};
  Seq committed = 0;  ///< of the present term, because an accepted loss can bring an older history
  GivenGrants read_grants;
  EraseHistory erases{history, stream.term, options.erase_budget};
  ScanCursor next_to_evict = 0;
  /// A primary notes the key of each change that it numbers, whatever its cause, in `ReplicaActions::written_keys`. A
  /// joining node must copy these keys again.
  bool notes_written_keys = false;

  StorageCalls storage;
  const bool is_durable = storage.is_durable();

 private:
  void sync_storage(SyncPurpose purpose, Function<void(ReplicaActions&)> then, ReplicaActions& effects);
  StoredReplicaState state() const;
};

}  // namespace dht::replica
