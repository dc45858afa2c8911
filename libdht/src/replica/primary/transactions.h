// Transactions: runs transactions at a primary: reads the entries, ends those that have expired, runs the steps, and
// stores the changes.
//
// A transaction first erases its expired entries, in a separate change, and then checks its conditions. The erases stay
// even if a condition fails. The answer waits for the erases, because the answer may say that a key is absent. The time
// is read once for the whole transaction.
//
// The parts of a transaction over several partitions take the same path, but store their changes through the Ledger.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/transaction_parts.h"
#include "model/transaction_run.h"
#include "replica/patched_changes.h"
#include "replica/primary/expiry.h"
#include "replica/primary/ledger.h"
#include "replica/primary/page_reads.h"
#include "replica/primary/shortage.h"

namespace dht::replica {

/// For a write that has run as a transaction of one step.
inline WriteResult as_write_result(const TransactionResult& result) noexcept {
  return {.version = result.steps.front().version, .existed = result.steps.front().existed};
}

/// What the home adds to its own steps when all participants have voted.
struct Commit {
  Decision decision{};
  base::TransactionPart part{};       ///< the home's; its places must be valid until the answer
  TransactionResult whole{};          ///< has the results of the participants
  std::size_t counted_bytes = 0;      ///< the sum of `base::counted_bytes` over the participants
  std::string_view caller_records{};  ///< see `TransactionExtras::records`; valid during the call
};

struct TransactionJob {
  TransactionJob(std::span<const TransactionStep> steps, const OperationTime& at, Shortage lack, StorageCalls& storage)
      : run(steps), time(at), shortage(lack), pages(storage) {
    if (!shortage.exists) return;
    for (base::TransactionRun::KeyState& state : run.keys())
      state.needs_value = true;  // for its size
  }

  base::TransactionRun run;
  OperationTime time;
  Shortage shortage;
  PageReads pages;
  wire::WriteAttempt attempt{};
  std::string caller_records{};  ///< see `TransactionExtras::records`
  bool is_write = false;         ///< the sender of the attempt expects a WriteResult
  bool evicts = false;           ///< it ends all its entries
  bool reads_head = false;       ///< the next entry is read again, with its value
  std::optional<wire::TransactionId> prepares{};
  std::unique_ptr<Commit> commit{};
  std::size_t next = 0;        ///< index of the key whose entry is read next
  std::size_t base_bytes = 0;  ///< of the values that were read only to be the base of a patch

  bool uses_ledger() const noexcept { return prepares || commit; }
  /// What the transaction occupies in the queue. A transaction on several keys needs the whole partition: otherwise two
  /// of them could wait for each other.
  std::string_view scope() const noexcept {
    return run.keys().size() == 1 && !uses_ledger() ? run.keys().front().key : kWholePartition;
  }
  bool is_read() const noexcept { return next == run.keys().size() || run.has_read_too_much(); }
  /// Whatever ends or replaces a head needs its root. That read counts for no limit, or a flush could fail.
  void take(StorageReadResult read) noexcept {
    const base::KeyState& state = run.keys()[next];
    if (read.entry && !state.needs_value) {
      if (std::exchange(reads_head, false)) {
        if (!base::head_in(*read.entry)) read.entry->value = {};
      } else if (base::may_be_head(read.entry->version) &&
                 (state.may_write || evicts || read.entry->expires_at_ms != 0)) {
        reads_head = true;
        return;
      }
      base_bytes += read.entry->value.size();
    }
    run.set_entry(next++, std::move(read.entry));
  }
};

class Transactions {
 public:
  Transactions(PartitionCopy& copy, Sequencer& sequencer, Expiry& expiry, Ledger& ledger) noexcept
      : copy_(copy), sequencer_(sequencer), expiry_(expiry), ledger_(ledger) {}

  /// Answers like the calls of KeyOperations. All keys of `steps`, of which there is at least one, must be in this
  /// partition.
  std::optional<TransactionOutcome> transact(std::span<const TransactionStep> steps, const OperationTime& time,
                                             TransactionHandler& handler, ReplicaActions& effects,
                                             Shortage shortage = {}, wire::WriteAttempt attempt = {},
                                             std::string_view caller_records = {});
  /// Like `transact`, but locks the keys, and stores the changes in an intent. No intent may block it.
  std::optional<TransactionOutcome> prepare(const request::Prepare& request, const OperationTime& time,
                                            TransactionHandler& handler, ReplicaActions& effects, Shortage shortage);
  /// Like `transact`, but also stores the decision, and gives the whole result. Fails with AbortCause::try_again if the
  /// id is not open. After any error but Errc::outcome_unknown there is no decision.
  std::optional<TransactionOutcome> commit(Commit commit, const OperationTime& time, TransactionHandler& handler,
                                           ReplicaActions& effects, Shortage shortage, wire::WriteAttempt attempt);
  /// For an operation that already has the turn of the keys. Answers through `effects`. `attempt` is that of a write.
  void run_in_turn(std::span<const TransactionStep> steps, const OperationTime& time, TransactionHandler handler,
                   ReplicaActions& effects, Shortage shortage = {}, wire::WriteAttempt attempt = {});
  /// Ends up to `most` entries that have expired, and reads that have waited long enough. Call it regularly. Returns
  /// true if more entries may have expired.
  bool end_expired(const OperationTime& time, std::size_t most, ReplicaActions& effects);

  /// For a scan that has the turn of the whole partition. See `Expiry::erase_expired`; this also ends the heads.
  void erase_expired(StorageScanResult& scanned, const ClusterTime& time, ReplicaActions& effects);
  /// Erases these entries, some of which may be heads. Call it in the turn of the whole partition.
  void evict(std::span<const ScannedEntry> entries, ReplicaActions& effects);
  /// The last key whose tree has lacked a page.
  const std::string& corrupt_key() const noexcept { return corrupt_key_; }

 private:
  struct Computed;
  using Refusal = std::optional<std::error_code>;

  std::optional<TransactionOutcome> start(TransactionJob& job, TransactionHandler& handler, ReplicaActions& effects);
  std::optional<TransactionOutcome> read_entries(TransactionJob& job, TransactionHandler& handler,
                                                 ReplicaActions& effects);
  std::optional<TransactionOutcome> end_entries(TransactionJob& job, TransactionHandler& handler,
                                                ReplicaActions& effects);
  std::optional<TransactionOutcome> run_steps(TransactionJob& job, TransactionHandler& handler,
                                              ReplicaActions& effects);
  std::expected<TransactionMemory::Reservation, Errc> reserve(const TransactionJob& job, std::size_t bytes) const;
  std::optional<TransactionOutcome> await_pages(TransactionJob& job, TransactionHandler& handler);
  Refusal begin_run(const TransactionJob& job);
  bool refuses_callers(const TransactionJob& job) const;
  void compute(TransactionJob& job, Computed& computed);
  void count_bytes(const TransactionJob& job, Computed& computed, ReplicaActions& effects) const;
  Refusal check_limits(TransactionJob& job, Computed& computed) const;
  Refusal reserve_for_changes(TransactionJob& job, Computed& computed) const;
  std::optional<TransactionOutcome> store_and_answer(TransactionJob& job, Computed& computed,
                                                     TransactionHandler& handler, ReplicaActions& effects);
  void note_stored(const TransactionJob& job, Computed& computed, ReplicaActions& effects);
  bool makes_patches(const TransactionJob& job) const { return job.prepares || sequencer_.sends_patches(); }
  bool needs_value(TransactionJob& job) const;
  std::vector<PatchBase> take_bases(TransactionJob& job) const;
  std::optional<StorageWriteResult> store(TransactionJob& job, std::span<const StorageChange> changes,
                                          std::span<const PatchBase> bases, std::string_view record,
                                          ReplicaActions& effects);
  std::optional<TransactionOutcome> answer_unchanged(const TransactionJob& job, TransactionOutcome outcome,
                                                     TransactionHandler& handler);
  void end_keys(const std::vector<std::string>& keys, const OperationTime& time, ReplicaActions& effects);

  PartitionCopy& copy_;
  Sequencer& sequencer_;
  Expiry& expiry_;
  Ledger& ledger_;
  std::string corrupt_key_;
};

}  // namespace dht::replica
