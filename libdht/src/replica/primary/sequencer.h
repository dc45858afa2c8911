// Sequencer: the order at a primary. It decides when an operation may use the storage, numbers and sends each change,
// and keeps answers back until the changes that they depend on are committed.
//
// A change gets its version and its number (seq) when the primary gives it to the storage. Streams and storage keep the
// order of the numbers. The primary sends the change to the followers at once. If the storage refuses a change at once,
// the change gets no number and is not sent. If a change fails later, the replica confirms nothing any more, because
// the content of its storage is unknown (see dht/storage.h).
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/table.h>
#include <dht/types.h>

#include "replica/primary/followers.h"
#include "replica/primary/operation_queue.h"
#include "replica/primary/pending_writes.h"
#include "replica/primary/unsynced_changes.h"
#include "replica/primary/waiting_reads.h"
#include "replica/tally.h"

namespace dht::replica {

/// How far a primary has come in its term.
struct TermStatus {
  bool is_begun = false;    ///< the term is durable
  bool is_open = false;     ///< the takeover is complete
  bool is_deposed = false;  ///< another node may already be the primary
  bool is_stopping = false;
  bool is_drained = false;  ///< `is_stopping` is true, and nothing is pending

  bool is_short = false;  ///< the partition has fewer holders than the minimum

  /// A short partition takes the entries of a joining node, because that node may be the member that it lacks.
  bool takes_joins() const noexcept { return is_open && !is_stopping; }
  bool is_serving() const noexcept { return takes_joins() && !is_short; }
};

class Sequencer {
 public:
  using RecordHandler = Function<void(const wire::Changes&, ReplicaActions&)>;

  /// `on_record` gets each change that the journal has recorded.
  Sequencer(PartitionCopy& copy, const TermStatus& status, Followers& followers, RecordHandler on_record)
      : copy_(copy), status_(status), followers_(followers), on_record_(std::move(on_record)) {}

  const TermStatus& status() const noexcept { return status_; }
  /// False if another node may be the primary, so that this replica's entries may be outdated. Also false in a short
  /// partition, which may have changes that no other node has.
  bool may_answer() const noexcept { return !status_.is_deposed && !status_.is_short; }
  bool is_idle() const noexcept { return turns_.is_idle() && pending_.empty(); }
  OperationQueue& turns() noexcept { return turns_; }
  const OperationQueue& turns() const noexcept { return turns_; }
  PendingWrites& pending() noexcept { return pending_; }
  const PendingWrites& pending() const noexcept { return pending_; }
  /// As the changes that are numbered so far leave it. Nullopt until it is read.
  std::optional<Tally> tally() const noexcept { return tally_; }
  void set_tally(std::optional<Tally> tally) noexcept { tally_ = tally; }
  WaitingReads& waiting_reads() noexcept { return waiting_reads_; }
  void fetch_ahead() const noexcept { pending_.fetch_ahead(); }

  /// Occupies `scope`, a key or kWholePartition, until the latest storage call completes. Then calls `then`.
  template <typename Result, typename Then>
  void await(std::string scope, Then then) {
    turns_.occupy(scope);
    copy_.storage.await<Result>(
        [this, scope = std::move(scope), then = std::move(then)](Result result, ReplicaActions& effects) mutable {
          turns_.continue_with(scope, effects, [&] { then(std::move(result), effects); });
        });
  }
  /// For a storage call that has the whole partition. Calls `then` with its result, at once or later.
  template <typename Result, typename Then>
  void when_done(std::optional<Result> result, ReplicaActions& effects, Then then) {
    result ? then(*std::move(result), effects) : await<Result>({}, std::move(then));
  }

  /// Stores `changes`, gives them the next number of the history, and sends them to the followers. After an error
  /// nothing was done. Nullopt means that the storage completes later: call `await_change`. Watchers do not see a
  /// change without a `cause`. `patched` is null, or has the same changes and record as patches. A list
  /// with a PageNote has no patches.
  std::optional<StorageWriteResult> make_change(std::span<const StorageChange> changes,
                                                std::optional<ChangeCause> cause, ReplicaActions& effects,
                                                std::vector<wire::LastMergedBatch> merges = {},
                                                std::string_view record = {}, const wire::Changes* patched = nullptr);
  bool sends_patches() const { return followers_.takes_patches(); }
  void await_change(std::string_view scope, OperationQueue::Task then = nullptr);
  /// Call it before a change with puts. Waiting reads count the remaining times of these entries from `time`.
  void set_time(const ClusterTime& time) noexcept { now_ms_ = upper_bound_ms(time); }
  void note_written(std::string_view key, Version version_before, ReplicaActions& effects) const {
    if (copy_.notes_written_keys) effects.written_keys.push_back({std::string(key), version_before});
  }
  /// Returns the erase of an entry that has expired or is evicted, and notes its key. A head also needs a PageNote.
  StorageChange end_of(std::string_view key, const StoredEntry& entry, ReplicaActions& effects) const;

  /// Why a write must not get a number. Call it in the same step as `make_change`.
  std::optional<Errc> refusal_of(const wire::WriteAttempt& attempt) const noexcept {
    if (!attempt) return std::nullopt;
    if (attempt.term != copy_.stream.term) return wire::kWrongTerm;
    if (std::ranges::binary_search(fenced_ids_, attempt.id)) return Errc::not_applied;
    return std::nullopt;
  }
  void find_outcome(const wire::WriteAttempt& attempt, request::Handler<request::FindOutcome> handler,
                    ReplicaActions& effects);
  void begin_term() noexcept { fenced_ids_.clear(); }

  void commit_what_is_acknowledged(ReplicaActions& effects);
  /// Reports success when all changes that are numbered so far are committed.
  void answer_when_committed(DoneHandler handler, ReplicaActions& effects);
  /// Fails all answers that wait for a commit; see `PendingWrites::fail`.
  void fail_pending(ReplicaActions& effects);
  /// Call this when `TermStatus::is_short` has changed, before the next commit. In a short partition the pending
  /// changes are on too few nodes, so nothing commits until it is whole again, or until `release_frozen`.
  void on_shortage(ReplicaActions& effects);
  /// Like `answer_when_committed`, but also in a short partition, which may need the joining node to become whole.
  void answer_join(DoneHandler handler, ReplicaActions& effects);
  /// Fails the answers that wait in a short partition. Their changes stay in the history.
  void release_frozen(ReplicaActions& effects);

 private:
  std::optional<StorageWriteResult> make_tallied_change(std::span<const StorageChange> changes,
                                                        std::optional<ChangeCause> cause, ReplicaActions& effects,
                                                        std::vector<wire::LastMergedBatch> merges,
                                                        std::string_view record);
  /// `is_stored`: this node's storage has the changes, and has synced them if it is durable. Otherwise the result is
  /// their ticket in `stored_`.
  UnsyncedChanges::Ticket number_and_send(std::span<const StorageChange> changes, std::optional<ChangeCause> cause,
                                          std::vector<wire::LastMergedBatch> merges, std::string_view record,
                                          const wire::Changes* patched, bool is_stored, ReplicaActions& effects);
  /// Returns false if there is no room for the id.
  bool fence(std::uint64_t id);
  void await_stored(const UnsyncedChanges::Ticket& ticket);
  void on_stored(const UnsyncedChanges::Ticket& ticket, const StorageWriteResult& synced, ReplicaActions& effects);
  /// Answers the reads that wait for one of these changes.
  void wake_readers(std::span<const StorageChange> changes, ReplicaActions& effects);

  PartitionCopy& copy_;
  const TermStatus& status_;
  Followers& followers_;
  RecordHandler on_record_;
  OperationQueue turns_;
  PendingWrites pending_;  ///< empty if no follower is counted and the storage has all changes
  UnsyncedChanges stored_;
  WaitingReads waiting_reads_;
  std::vector<std::uint64_t> fenced_ids_;  ///< sorted; attempts of this term that were reported as absent
  std::optional<Tally> tally_;
  std::uint64_t now_ms_ = 0;
  Seq awaited_by_join_ = 0;
  bool is_frozen_ = false;
};

}  // namespace dht::replica
