// Ledger: keeps the Intents and Decisions of a primary in its entries (replica/ledger_format.h). Each of its changes
// has the whole partition to itself, and writes the ledger's entry anew.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "model/transaction_run.h"
#include "replica/patched_changes.h"
#include "replica/primary/claims.h"
#include "replica/primary/decisions.h"
#include "replica/primary/intents.h"
#include "replica/primary/sequencer.h"

namespace dht::replica {

class Ledger {
 public:
  Ledger(PartitionCopy& copy, Sequencer& sequencer) noexcept : copy_(copy), sequencer_(sequencer) {}

  Intents& intents() noexcept { return intents_; }
  const Intents& intents() const noexcept { return intents_; }
  Decisions& decisions() noexcept { return decisions_; }
  const Decisions& decisions() const noexcept { return decisions_; }
  Claims& claims() noexcept { return claims_; }
  /// The number of entries with a reserved key.
  std::uint64_t stored_entries() const noexcept;

  /// Reads what earlier terms have left. The primary must not open until `is_loaded`. If the storage is needed, calls
  /// `then` afterwards, unless it has failed.
  void load(OperationQueue::Task then, ReplicaActions& effects);
  bool is_loaded() const noexcept { return loading_ == Loading::done; }
  bool has_failed_to_load() const noexcept { return loading_ == Loading::failed; }

  // Call these two in the turn of the whole partition. They return what `Sequencer::make_change` does. `patches` is
  // empty, or has the same changes.

  /// Stores the changes of `run` in the intent that has locked its keys. Fails with Errc::too_large, too.
  std::optional<StorageWriteResult> store_intent(wire::TransactionId id, const base::TransactionRun& run,
                                                 std::span<const StorageChange> changes, const wire::Changes& patches,
                                                 std::string_view record, ReplicaActions& effects);
  /// Commits an open transaction, together with the home's own changes.
  std::optional<StorageWriteResult> store_decision(Decision decision, std::span<const StorageChange> changes,
                                                   const wire::Changes& patches, std::string_view record,
                                                   ReplicaActions& effects);
  /// Call it after a prepare has entered the queue. Frees its keys if it ends without an intent.
  void unlock_after_failure(wire::TransactionId id, ReplicaActions& effects);

  // Call these only while the primary serves. The answers wait until all pending changes are committed, because a
  // failover must not undo what they say.

  void finish(const request::Finish& request, const ClusterTime& time, DoneHandler handler, ReplicaActions& effects);
  void push(const request::Push& request, Duration patience, request::Handler<request::Push> handler,
            ReplicaActions& effects);

  /// See `Decisions::note_applied`.
  void note_applied(wire::TransactionId id, std::span<const PartitionId> participants, Instant next_apply,
                    ReplicaActions& effects);
  /// Removes the applied decisions from the entry, if no other change has done so for a while. Call it regularly while
  /// the primary serves and `is_empty` is false, unless the change could cost the partition a backup.
  void forget_applied(Instant now, ReplicaActions& effects);
  bool is_empty() const noexcept { return copy_.ledger == LedgerState::absent && intents_.empty(); }

 private:
  enum class Loading : std::uint8_t { running, failed, done };
  struct LoadJob;
  struct FinishJob;

  void read_next(LoadJob job, ReplicaActions& effects);
  bool take(LoadJob& job, StorageReadResult read);
  bool take_intent(LoadJob& job, std::optional<StoredEntry> entry);
  bool take_ledger(LoadJob& job, const std::optional<StoredEntry>& entry);
  void end_load(LoadJob job, bool is_complete, ReplicaActions& effects);
  void expand_then_end(FinishJob job, ReplicaActions& effects);
  bool take_base(FinishJob& job, const StorageReadResult& base, ReplicaActions& effects);
  void end_intent(FinishJob job, ReplicaActions& effects);
  void note_written(const StoredIntent& intent, ReplicaActions& effects) const;
  StoredLedger to_stored() const;
  /// Makes one change of `changes` and the ledger's entry. `patches` is empty, or stands for the first of `changes`.
  std::optional<StorageWriteResult> store(const StoredLedger& ledger, std::vector<StorageChange> changes,
                                          const wire::Changes& patches, std::optional<ChangeCause> cause,
                                          std::string_view record, ReplicaActions& effects);

  PartitionCopy& copy_;
  Sequencer& sequencer_;
  Intents intents_;
  Decisions decisions_;
  Claims claims_;
  Loading loading_ = Loading::running;
  bool is_outdated_ = false;  ///< the entry has a decision that is applied
  std::optional<Instant> forget_at_;
};

}  // namespace dht::replica
