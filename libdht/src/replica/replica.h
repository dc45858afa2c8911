// Replica: one node's copy of one partition. Pure logic: it takes events and the time, and returns effects. It calls
// only the PartitionStorage that it owns. A storage call may complete later.
//
// Roles:
//   learner   receives a copy from the primary. It answers no client.
//   backup    has every acknowledged change and can take the primary's place.
//   primary   orders writes, answers reads and writes, and sends the changes to the backups and learners. `serve()`
//             begins the takeover. The primary serves once every backup has every change, until `stop()`.
//
// What must hold:
//   - A write is answered only when this node's storage, every backup and every *counted* learner have it.
//   - A read never returns a value that could still be lost. So a read waits for earlier writes of its key that are
//     still pending, but not for later writes. The answer to a failed precondition waits in the same way.
//   - Versions always grow, even after a takeover. So each piece of a stream has the last version of the primary's
//     clock.
//   - A learner is counted (see stream_sender.h) before the primary reports it as level. Only a newer map
//     (`configure`) removes a counted learner.
//   - A stopped primary serves again only after a new takeover, in a later term.
//   - A new primary serves only when every backup in the map has the primary's last change. If a backup is out of reach
//     or has another history, a newer map must remove the backup first.
//   - A backup whose primary is down is *sealed*: it takes no more changes from that primary. So the position that it
//     reports stays true.
//   - Only the primary ends an entry that has expired, by an erase that is numbered and replicated like any other
//     change. An operation that meets such an entry first makes this erase. So nobody is told that the entry is gone
//     before every copy has the erase, and no copy shows the entry again.
//
// If storage calls complete later, operations on the same key run in order of arrival, one at a time. Operations on
// other keys go on. Work on many keys (a scan, a chunk for a learner, a merge batch) has the partition to itself: it
// begins when no operation waits for the storage, and new operations wait until it is done. So a scan sees every write
// that was begun before the scan, and no write runs between reading a chunk and adding it to the stream.
//
// Order: a change gets its version and its number (seq) when the primary gives it to the storage. Streams and storage
// keep the order of the numbers. The primary sends the change to the followers at once. If the storage refuses a change
// at once, the change gets no number and is not sent. If a change fails later, the replica confirms nothing any more,
// because the content of its storage is unknown (see dht/storage.h).
//
// Durable storage: every change is stored together with the replica's new state (stored_replica_state.h). A replica
// stores a fact before others rely on it: a new primary stores its term, then serves; a backup stores its position,
// then reports it.
//
// Thread rule: the owner calls one method at a time, under its lock. See replica_actions.h for the effects. If a
// storage call completes later, its result comes through `ReplicaRunner`.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/membership.h>
#include <dht/scheduler.h>
#include <dht/storage.h>
#include <dht/table.h>

#include "base/hybrid_clock.h"
#include "replica/journal.h"
#include "replica/operation_queue.h"
#include "replica/pending_writes.h"
#include "replica/replica_actions.h"
#include "replica/replica_runner.h"
#include "replica/replication_log.h"
#include "replica/storage_calls.h"
#include "replica/stored_replica_state.h"
#include "replica/stream_receiver.h"
#include "replica/stream_sender.h"
#include "replica/unsynced_changes.h"
#include "replica/waiting_reads.h"
#include "wire/replication.h"

namespace dht::replica {

struct ReplicaOptions {
  std::size_t chunk_bytes = 16 * 1024;  ///< size of the keys and values in one chunk of a scan
  /// The limit of unacknowledged bytes to one learner. At the limit the primary reads no further chunk for this
  /// learner. Live writes count, but are never held back. The session limits the sum of all streams to a node.
  std::size_t window_bytes = 512 * 1024;
  /// The size of one range when a learner's old copy is compared with the primary's entries. Each range has one digest.
  std::size_t range_bytes = 4 * 1024;
  /// How many changed keys the replica remembers for followers that return after an absence. Durable storage only.
  std::size_t indexed_keys = 4096;
  std::uint64_t scan_seed = 0;  ///< the `PartitionOptions::scan_seed` of the replica's storage
  /// After a takeover, and after a time without a lease, entries do not expire for this time: see `begin_grace`.
  Duration grace = std::chrono::seconds(2);
  /// An entry that expired this long ago is *overdue*: no grace protects it.
  std::chrono::milliseconds overdue_after = std::chrono::seconds(5);
  JournalBudget* journal_budget = nullptr;              ///< null means no limit
  std::size_t max_value_bytes = kDefaultMaxValueBytes;  ///< for the results of edits
};

/// The upper bound of the cluster time. Expiries and remaining times count from it, so that no entry expires early.
inline std::uint64_t upper_bound_ms(const ClusterTime& time) noexcept { return time.now_ms + time.uncertainty_ms; }

/// The time of a client's operation. A write gets its version from `wall_ms`.
struct OperationTime {
  std::uint64_t wall_ms = 0;
  ClusterTime cluster{};
};

struct ReadRequest {
  std::string_view key{};
  std::optional<Version> changed_from{};  ///< see ReadOptions::changed_from
  std::uint64_t until_ms = 0;             ///< the read may wait for a change until this time of the steady clock
};

using PollHandler = Function<void(std::error_code, wire::PollAnswer)>;

class Replica {
 public:
  enum class Role { learner, backup, primary };

  /// The replica starts as a learner without a stream. `storage` may already hold entries: those of a founder, or a
  /// kept copy. A durable storage may also hold the replica's state from before a restart.
  Replica(PartitionId partition, std::unique_ptr<PartitionStorage> storage, ReplicaRunner& runner,
          ReplicaOptions options);
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  PartitionId partition() const noexcept { return partition_; }
  Role role() const noexcept { return role_; }
  /// The partition's epoch in the map that gave this replica its role.
  Epoch epoch() const noexcept { return epoch_; }
  /// The term of the primary that this replica follows. For a primary, its own term.
  Epoch primary_term() const noexcept { return stream_.term; }
  /// The map revision that added this learner. Zero for a primary, and before the first stream.
  Revision since() const noexcept { return stream_.since; }
  /// True for a primary that has taken over and is not stopped.
  bool is_serving() const noexcept { return role_ == Role::primary && is_open_ && !stopping_; }
  bool is_drained() const noexcept { return drained_; }
  /// True if the replica has every change up to its position.
  bool is_complete() const noexcept { return is_complete_; }
  /// The position up to which this copy can be used without the primary. For an old copy that is being brought up to
  /// date, this is its former position. Nullopt for an incomplete new copy.
  std::optional<ReplicaPosition> usable_at() const noexcept {
    return is_complete_ ? std::optional(history_.position()) : patched_from_;
  }
  /// True if this replica follows `stream`, or will follow it after it has applied the pieces that it already has.
  bool follows(const wire::StreamId& stream) const noexcept;
  StorageStatistics statistics() const { return storage_.statistics(); }
  ReplicaPosition position() const noexcept { return history_.position(); }
  /// What this node tells the leader about the partition. The node repeats it with each heartbeat.
  PartitionReport report() const;

  // These methods give the replica its role in the cluster map. `record` is the map's record of the partition.

  /// Makes this replica the primary in a new term. It sends the backups the changes that they lack, then serves. It
  /// keeps its entries and its clock. Its stamps begin at `time`.
  void serve(const PartitionRecord& record, ReplicaActions& effects, const JournalTime& time = {});
  /// Makes a restarted primary a stopped primary. It never serves in the same term again, because it may have sent
  /// changes that its disk has lost.
  void restart_stopped(const PartitionRecord& record, ReplicaActions& effects);
  /// Takes the followers from a newer map with the same primary. Begins a stream to each new learner. Drops followers
  /// that are not in the map: writes no longer wait for them. Does nothing if this replica is not the primary.
  void configure(const PartitionRecord& record, ReplicaActions& effects);
  /// Call it when `backup` is down or out of reach. If the backup has every change and `may_return` with its copy, it
  /// stays a backup until the next change. Otherwise this replica asks the leader to remove the backup.
  void on_backup_down(NodeId backup, bool may_return, ReplicaActions& effects);
  /// Call it when `backup` may be in reach again. Begins the backup's stream again if `on_backup_down` marked it as
  /// absent.
  void on_backup_up(NodeId backup, ReplicaActions& effects);
  /// Stops serving if `epoch` is the present epoch. `report().stopped` becomes true when all operations have ended, and
  /// all backups and counted learners have acknowledged every change.
  void stop(Epoch epoch, ReplicaActions& effects);
  /// Makes a new replica a backup of a partition that begins empty. The replica is complete, since there is no change
  /// yet.
  void begin_empty_backup(const PartitionRecord& record, ReplicaActions& effects);
  /// Makes this replica a backup. If the primary is down, the backup takes no more changes from that primary.
  void back_up(const PartitionRecord& record, bool is_primary_down, ReplicaActions& effects);
  /// Ends this replica's role as primary, because a newer map names another node. Pending writes fail with
  /// outcome_unknown, since they may be lost. Pending reads fail with not_applied, so that the new primary can answer
  /// them.
  void depose(ReplicaActions& effects);
  /// Stops serving and drains without waiting for any follower. Call it if this node leaves its cluster and keeps the
  /// entries. Pending operations fail as in `depose`.
  void stop_alone(ReplicaActions& effects);

  // Clients' operations. Call them only while `is_serving()`. If a call returns an outcome, it has not used `handler`.
  // If a call returns nullopt, it has taken `handler`, and a later step answers. If the storage refuses an operation,
  // nothing has changed and the error is Errc::not_applied.

  /// Loads into the caches what the next operation on `expected.key` will use. If the key is empty, loads what the next
  /// frame of a stream will use. This is only a hint: see PartitionStorage::expect. May be called in any role.
  void expect(PartitionStorage::ExpectedKey& expected, unsigned step) const noexcept;
  static constexpr unsigned kExpectSteps = 2 + PartitionStorage::kExpectSteps;
  std::optional<ReadOutcome> get(const ReadRequest& request, const ClusterTime& time, GetHandler& handler,
                                 ReplicaActions& effects);
  /// Of `options`, uses the precondition and the time to live.
  std::optional<WriteOutcome> write(const WriteRequest& request, const WriteOptions& options, const OperationTime& time,
                                    WriteHandler& handler, ReplicaActions& effects);
  /// All keys of `steps`, of which there is at least one, must be in this partition.
  std::optional<TransactionOutcome> transact(std::span<const TransactionStep> steps, const OperationTime& time,
                                             TransactionHandler& handler, ReplicaActions& effects);
  /// Applies a batch of a joining node's entries. A repeated batch changes nothing and succeeds. Fails with
  /// Errc::invalid_argument if an earlier batch is missing or a change is invalid.
  void merge(wire::MergeBatch batch, const OperationTime& time, DoneHandler handler, ReplicaActions& effects);
  /// Erases the entries whose `copy_of` is `cluster`. The erases are replicated like those of clients. After an error
  /// some of these entries may still exist; the caller may repeat the call.
  void drop_copies(ClusterId cluster, DoneHandler handler, ReplicaActions& effects);
  /// Marks the entry of `key` as an unchanged copy from `cluster`, if the entry still has `version`. The entry keeps
  /// this version. Errors are ignored: if the mark is missing, a later join only copies the entry again.
  void mark_copy(std::string_view key, Version version, ClusterId cluster, ReplicaActions& effects);
  /// Reads part of the entries, for listings and for a joining node that copies its table. May be called at any time.
  /// Returns no entries if this replica is drained or not the primary: another node then is or becomes the primary.
  /// Given a `time`, which needs `is_serving()`, it erases and leaves out the entries that may expire at this time.
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler& handler,
                                        ReplicaActions& effects, const ClusterTime& time = {});
  /// Notes the key of each change that this primary numbers from now on, whatever its cause, in
  /// `ReplicaActions::written_keys`. A joining node must copy these keys again.
  void note_written_keys(bool note) noexcept { notes_written_keys_ = note; }

  // Watches (replica_watching.cc).

  /// Answers when all changes that the answer covers are committed. A feed that the poll opens gets `new_feed_id`. Call
  /// it only while `is_serving()`.
  void poll(const wire::PollRequest& request, Revision revision, const ClusterTime& time, std::uint64_t new_feed_id,
            PollHandler handler, ReplicaActions& effects);
  /// Answers the polls that have waited long enough, and closes idle feeds. Call it regularly while `is_serving()`.
  void end_polls(const JournalTime& time, ReplicaActions& effects);
  Journal& journal() noexcept { return journal_; }

  // Expiry.

  /// Entries that exist now do not expire for `ReplicaOptions::grace`, because their clients could not renew them
  /// while nobody served. Newer entries expire on time. Call this when the replica begins to serve. The replica itself
  /// calls it after a time without a lease. The grace runs on the steady clock, because the leader may correct this
  /// node's cluster time just after a restart. See also `ReplicaOptions::overdue_after`.
  void begin_grace(Instant since) noexcept;
  /// Ends up to `most` entries that have expired, and reads that have waited long enough. Call it regularly. Returns
  /// true if more entries may have expired.
  bool end_expired(const OperationTime& time, std::size_t most, ReplicaActions& effects);
  bool has_waiting_reads() const noexcept { return !waiting_reads_.empty(); }
  /// Fails all reads and polls that wait for a change with Errc::not_applied, so that the present primary is asked
  /// again.
  void send_readers_back(ReplicaActions& effects);
  /// Before this cluster time `end_expired` has nothing to do.
  std::uint64_t next_expiry_ms(const ClusterTime& time) const noexcept;
  /// False if no stored entry is overdue.
  bool may_have_overdue(const ClusterTime& time) const noexcept {
    return storage_.next_expiry_ms() <= overdue_up_to_ms(time);
  }

  // Eviction.

  struct Eviction {
    double checked_bytes = 0;  ///< about how many bytes of keys and values were checked
    bool ends_pass = false;    ///< the last entry was checked, or none can be checked now
  };
  /// Checks about `most_bytes` of the entries, and erases those that `PartitionStorage::scan_unread` finds. The next
  /// call goes on from there.
  Eviction evict(std::size_t most_bytes, ReplicaActions& effects);
  /// True while an operation waits for the storage, so that `statistics` may lack its changes.
  bool waits_for_storage() const noexcept { return !turns_.is_idle(); }

  /// The newest version that the clock has seen or given. No entry of this replica has a newer version.
  Version last_version() const noexcept { return clock_.last(); }
  /// Makes all later versions greater than `version`. Call it if the storage was filled with a kept copy. Call it
  /// before `serve`, since it sends nothing to followers.
  void raise_clock(Version version) noexcept;
  /// Forgets the progress of all merges up to map revision `by`. The map of that revision lists no joining node. The
  /// caller must refuse later batches of these merges. May be called in any role.
  void forget_merges(Revision by) noexcept;

  // The streams from this primary to its followers.

  void on_ack(NodeId follower, const wire::StreamAck& ack, ReplicaActions& effects);
  /// Reads the next chunk of entries for a learner. Call it once for each item of `ReplicaActions::chunk_asks`, at any
  /// time. The caller can delay the call to slow the copies down. Does nothing if the stream has ended.
  void give_chunk(const ReplicaActions::ChunkRequest& ask, ReplicaActions& effects);
  /// The bytes of the chunks of the request's stream that are being read or are not acknowledged yet. Nullopt if the
  /// stream's copy has ended.
  std::optional<std::size_t> chunk_bytes_in_flight(const ReplicaActions::ChunkRequest& ask) const;
  /// True if this primary has a learner that is neither level nor lost.
  bool is_sending_copy() const noexcept;
  /// True if a learner has not acknowledged a chunk yet.
  bool awaits_chunk_acknowledgement() const noexcept;
  /// Reports the learners that are not level as lost.
  void give_up_copies(ReplicaActions& effects);
  /// Call it when the connection to `follower` breaks, since sent pieces may be lost. Ends the stream to a learner.
  /// `check_followers` begins the stream to a backup again.
  void on_follower_unreachable(NodeId follower, ReplicaActions& effects);
  /// Begins broken streams again. Ends the stream to a learner that makes no progress for twice `patience`.
  /// Returns the backups without progress for `patience`: pass them to `on_backup_down`. Call it regularly while
  /// `awaits_followers()`.
  std::vector<NodeId> check_followers(Instant now, Duration patience, ReplicaActions& effects);
  bool awaits_followers() const noexcept;
  /// Adds the followers that, by the last `check_followers`, have made no progress since `time` or earlier.
  void add_followers_silent_since(Instant time, std::set<NodeId>& followers) const;

  // The stream that this learner or backup receives.

  /// Takes the next piece of the stream. Piece 1 of a newer stream begins that stream (see wire::PieceKind). Refuses a
  /// piece if it belongs to an older stream or if the piece before it is missing. A primary refuses all pieces until it
  /// is drained. A sealed backup refuses the pieces of its old primary.
  void on_piece(wire::StreamPiece piece, ReplicaActions& effects);

  /// Keeps the entries, but follows no stream. Call it if the map gives this replica no role, but its copy may still be
  /// useful.
  void keep_without_role(ReplicaActions& effects);
  bool is_idle() const noexcept {
    return turns_.is_idle() && pending_.empty() && followed_.is_idle() && storage_.is_idle();
  }
  /// Returns the storage. `is_idle()` must be true, and the replica must not be used afterwards.
  std::unique_ptr<PartitionStorage> release() &&;

 private:
  struct WriteJob;
  struct TransactionJob;
  struct MarkJob;
  struct MergeJob;
  struct DropJob;
  /// A poll that owns its prefix.
  struct Poll {
    std::string prefix;
    wire::PollRequest fields;
    Instant until;
    PollHandler handler;

    wire::PollRequest request() const noexcept {
      wire::PollRequest request = fields;
      request.prefix = prefix;
      return request;
    }
  };

  // Operations on one key (replica_operations.cc, replica_copies.cc). `start_...` runs when the operation may use the
  // storage.
  std::optional<ReadOutcome> start_get(const ReadRequest& request, const ClusterTime& time, GetHandler& handler,
                                       ReplicaActions& effects);
  std::optional<ReadOutcome> finish_get(const ReadRequest& request, const ClusterTime& time, StorageReadResult read,
                                        GetHandler& handler, ReplicaActions& effects);
  void get_after_expiry(const ReadRequest& request, const ClusterTime& time, GetHandler handler,
                        ReplicaActions& effects);
  std::optional<WriteOutcome> start_write(WriteJob& job, WriteHandler& handler, ReplicaActions& effects);
  std::optional<WriteOutcome> apply_write(WriteJob& job, const StorageReadResult& read, WriteHandler& handler,
                                          ReplicaActions& effects);
  std::optional<WriteOutcome> await_write(WriteJob& job, const WriteOutcome& outcome, WriteHandler& handler);
  std::optional<WriteOutcome> answer_unchanged(std::string_view key, const WriteOutcome& outcome,
                                               WriteHandler& handler);
  void write_as_transaction(const WriteJob& job, WriteHandler handler, ReplicaActions& effects);

  // Transactions (replica_transactions.cc): read the entries, end those that have expired, run the steps, store the
  // changes.
  std::optional<TransactionOutcome> read_entries(TransactionJob& job, TransactionHandler& handler,
                                                 ReplicaActions& effects);
  std::optional<TransactionOutcome> end_entries(TransactionJob& job, TransactionHandler& handler,
                                                ReplicaActions& effects);
  std::optional<TransactionOutcome> run_steps(TransactionJob& job, TransactionHandler& handler,
                                              ReplicaActions& effects);
  std::optional<TransactionOutcome> answer_unchanged(const TransactionJob& job, TransactionOutcome outcome,
                                                     TransactionHandler& handler);
  void end_keys(std::vector<std::string> keys, const OperationTime& time, ReplicaActions& effects);
  /// Erases the entries that `scan_unread` has found (replica_eviction.cc).
  void erase_unread(const StorageScanResult& scanned, ReplicaActions& effects);
  /// True if the entry has expired and may be ended now.
  bool may_end(const StoredEntry& entry, const ClusterTime& time) noexcept;
  /// Entries whose expiry is at or before this cluster time are overdue.
  std::uint64_t overdue_up_to_ms(const ClusterTime& time) const noexcept;
  /// Erases the entries of `scanned` that may expire, and removes them from it.
  void erase_expired(StorageScanResult& scanned, const ClusterTime& time, ReplicaActions& effects);
  void note_lease(const ClusterTime& time) noexcept {
    if (time.lease_since > grace_since_) begin_grace(time.lease_since);
  }
  Duration grace_left(Instant now) const noexcept { return grace_since_ + options_.grace - now; }
  void note_written(std::string_view key, Version version_before, ReplicaActions& effects) const {
    if (notes_written_keys_) effects.written_keys.push_back({std::string(key), version_before});
  }
  void note_ended(std::string_view key, const StoredEntry& entry, ReplicaActions& effects) const {
    if (notes_written_keys_) effects.written_keys.push_back({std::string(key), entry.version, entry.copy_of});
  }
  /// Answers the reads that wait for one of these changes.
  void wake_readers(std::span<const StorageChange> changes, ReplicaActions& effects);
  void start_mark(MarkJob job, ReplicaActions& effects);
  void apply_mark(MarkJob job, const StorageReadResult& read, ReplicaActions& effects);

  // Operations on the whole partition (replica_operations.cc, replica_merge.cc, replica_copies.cc).
  std::optional<StorageScanResult> start_scan(ScanCursor from, std::size_t max_bytes, const ClusterTime& time,
                                              StorageScanHandler& handler, ReplicaActions& effects);
  std::optional<StorageScanResult> finish_scan(StorageScanResult scanned, const ClusterTime& time,
                                               StorageScanHandler& handler, ReplicaActions& effects);
  void start_merge(MergeJob job, ReplicaActions& effects);
  void decide_merge(MergeJob job, ReplicaActions& effects);
  void decide_entry(MergeJob& job, std::optional<StoredEntry> entry, ReplicaActions& effects);
  void apply_merge(MergeJob job, ReplicaActions& effects);
  void note_merge(const wire::LastMergedBatch& mark);
  void start_drop(DropJob job, ReplicaActions& effects);
  void erase_copies(DropJob job, const StorageScanResult& scanned, ReplicaActions& effects);
  void go_on_dropping(DropJob job, ReplicaActions& effects);
  void answer_when_committed(DoneHandler handler, ReplicaActions& effects);

  // Polls (replica_watching.cc).
  void announce_feeds(Poll poll, ReplicaActions& effects);
  void list_for(Poll poll, const ClusterTime& time, ReplicaActions& effects);
  void finish_listing(Poll poll, StorageScanResult scanned, const ClusterTime& time, ReplicaActions& effects);
  void answer_poll(Poll poll, wire::PollAnswer answer, ReplicaActions& effects);
  static void refuse_poll(Poll poll, ReplicaActions& effects);
  template <typename IsDue>
  void wake_polls(IsDue is_due, ReplicaActions& effects);
  /// Records the last change, and answers the polls that wait for it.
  wire::JournalMark record_change(const wire::Changes& changes, ChangeCause cause, ReplicaActions& effects);

  // Storing changes and the state (replica_durability.cc).
  /// Stores `changes`, gives them the next number of the history, and sends them to the followers. After an error
  /// nothing was done. Nullopt means that the storage completes later: await it, then call `end_change`. Watchers
  /// do not see a change without a `cause`.
  std::optional<StorageWriteResult> make_change(std::span<const StorageChange> changes,
                                                std::optional<ChangeCause> cause, ReplicaActions& effects,
                                                std::vector<wire::LastMergedBatch> merges = {});
  void end_change(const UnsyncedChanges::Ticket& ticket, const StorageWriteResult& written, ReplicaActions& effects);
  void await_stored(const UnsyncedChanges::Ticket& ticket);
  void on_stored(const UnsyncedChanges::Ticket& ticket, const StorageWriteResult& synced, ReplicaActions& effects);
  /// Call it after a storage failure. The replica then confirms nothing more, as after a crash.
  void fail_storage(ReplicaActions& effects);
  StoredReplicaState state() const;
  /// The encoded state as it will be after the next change; empty if the storage is not durable.
  std::string state_after(const std::vector<wire::LastMergedBatch>& merges) const;
  std::string state_after(const wire::StreamPiece& piece) const;
  /// Makes the present state durable, then calls `then`.
  void persist(SyncPurpose purpose, Function<void(ReplicaActions&)> then, ReplicaActions& effects);
  void sync_then(SyncPurpose purpose, Function<void(ReplicaActions&)> then, ReplicaActions& effects);
  void restore();

  // Numbering and the streams to followers (replica_sending.cc, replica.cc).
  /// False if another node may be the primary. This replica's entries may then be outdated.
  bool may_answer() const noexcept { return role_ == Role::primary && !is_deposed_; }
  bool is_counting() const noexcept;
  /// Gives `changes` the next number of the history and sends them to every follower. `is_stored`: this node's storage
  /// has the changes, and has synced them if it is durable. Otherwise the result is their ticket in `stored_`.
  UnsyncedChanges::Ticket number_and_send(std::span<const StorageChange> changes, std::optional<ChangeCause> cause,
                                          std::vector<wire::LastMergedBatch> merges, bool is_stored,
                                          ReplicaActions& effects);
  void commit_what_is_acknowledged(ReplicaActions& effects);
  void check_drained(ReplicaActions& effects);
  bool is_level(const StreamSender& stream) const noexcept;
  StreamSender* find_stream(NodeId follower, const wire::StreamId& id) noexcept;
  void begin_copy(const LearnerRecord& learner, ReplicaActions& effects);
  void send(StreamSender& stream, wire::StreamPiece piece, ReplicaActions& effects);
  /// Like `send`, for a piece that is no live write.
  void send_chunk(StreamSender& stream, wire::StreamPiece piece, ReplicaActions& effects);
  void lose(StreamSender& stream, ReplicaActions& effects);
  void feed(StreamSender& stream, ReplicaActions& effects);
  void read_chunk(NodeId learner, const wire::StreamId& id, ReplicaActions& effects);
  void place_chunk(StreamSender& stream, const std::optional<wire::ScanRange>& difference,
                   const StorageScanResult& scanned, ReplicaActions& effects);
  void send_copied(StreamSender& stream, ReplicaActions& effects);
  void end_copy(StreamSender& stream, ReplicaActions& effects);

  // Bringing a learner's old copy up to date (replica_comparing.cc, replica_sending.cc, replica_activation.cc).
  void bring_up_to_date(StreamSender& stream, const wire::StreamAck& ack, ReplicaActions& effects);
  void send_copy(StreamSender& stream, wire::PieceKind start, ReplicaActions& effects);
  void send_missing(StreamSender& stream, Seq after, ReplicaActions& effects);
  void place_digests(StreamSender& stream, const ScanChunk& chunk, ReplicaActions& effects);
  void place_differences(StreamSender& stream, const ScanChunk& chunk, ReplicaActions& effects);
  /// At the learner: the task of reading its own entries in the ranges of a piece.
  struct RangeJob;
  std::optional<StorageWriteResult> begin_ranges(const wire::StreamPiece& piece);
  std::optional<StorageWriteResult> read_ranges(RangeJob& job);
  std::optional<StorageWriteResult> finish_ranges(RangeJob& job);

  // Taking over (replica_activation.cc).
  void activate(ReplicaActions& effects);
  void take_up(StreamSender& stream, ReplicaActions& effects);
  void bring_level(StreamSender& stream, const ReplicaPosition& position, ReplicaActions& effects);
  void open_when_level(ReplicaActions& effects);

  // The stream from the primary (replica_following.cc).
  bool may_begin(const wire::StreamPiece& piece) const noexcept;
  void follow_copy(const wire::StreamId& stream);
  void resume_following(ReplicaActions& effects);
  void seal(Epoch primary_term, ReplicaActions& effects);
  bool fits(const wire::StreamPiece& piece) const noexcept;
  void on_followed_idle(ReplicaActions& effects);
  void apply_pieces(ReplicaActions& effects);
  std::optional<StorageWriteResult> forget_then_apply(const wire::StreamPiece& piece);
  std::optional<StorageWriteResult> apply_piece(const wire::StreamPiece& piece);
  std::optional<StorageWriteResult> await_piece(std::optional<StorageWriteResult> written);
  void end_piece(const StorageWriteResult& written, ReplicaActions& effects);
  void acknowledge_when_durable(std::uint64_t index, ReplicaActions& effects);
  void tell_position(ReplicaActions& effects);
  void note_applied(wire::StreamPiece piece);

  const PartitionId partition_;
  const ReplicaOptions options_;

  Role role_ = Role::learner;
  Epoch epoch_ = 0;
  wire::StreamId stream_;    ///< the stream that this replica follows; at a primary, its own term
  bool is_begun_ = false;    ///< at a primary: its term is durable
  bool is_open_ = false;     ///< at a primary: the takeover is complete
  bool is_deposed_ = false;  ///< another node may already be the primary
  bool stopping_ = false;    ///< at a primary: it is stopping or stopped
  bool drained_ = false;     ///< `stopping_` is true, and nothing is pending

  // The state that is stored with the entries. History, clock and merges are also sent with every copy.
  bool is_complete_ = false;
  /// The former position of an old copy that is being brought up to date. The copy has every change up to this
  /// position.
  std::optional<ReplicaPosition> patched_from_;
  ReplicationLog history_;
  base::HybridClock clock_;
  /// The progress of one joining node's merge into this partition; see wire::LastMergedBatch.
  struct MergeProgress {
    std::uint64_t number = 0;
    Revision by = 0;
  };
  std::map<NodeId, MergeProgress> merges_;

  Journal journal_{options_.journal_budget, options_.scan_seed};

  // At the primary.
  OperationQueue turns_;
  PendingWrites pending_;  ///< empty if no follower is counted and the storage has all changes
  UnsyncedChanges stored_;
  std::vector<StreamSender> streams_;  ///< at most one per node
  Seq committed_ = 0;
  WaitingReads waiting_reads_;
  std::vector<Poll> waiting_polls_;
  ScanCursor next_to_evict_ = 0;  ///< where `evict` goes on
  bool notes_written_keys_ = false;
  std::uint64_t now_ms_ = 0;                    ///< `upper_bound_ms` at the last write or merge
  Instant grace_since_{};                       ///< when the last grace began
  Version grace_up_to_ = 0;                     ///< entries up to this version are older than the grace
  std::optional<PartitionRecord> to_activate_;  ///< the takeover that begins when all received pieces are applied

  // At the learner and the backup.
  StreamReceiver followed_;
  std::vector<wire::ScanRange> differing_;  ///< differing ranges that the next acknowledgement reports
  std::optional<wire::StreamId> resuming_;  ///< the stream that begins when all received pieces are applied
  Epoch sealed_until_ = 0;                  ///< refuse streams of this primary term and of older ones
  Epoch sealed_in_ = 0;                     ///< the epoch in which the map called the primary down

  StorageCalls storage_;
  const bool is_durable_;
};

}  // namespace dht::replica
