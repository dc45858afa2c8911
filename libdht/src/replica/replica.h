// Replica: one node's copy of one partition. Pure logic: it takes events and the time, and returns effects. It calls
// only the PartitionStorage that it owns. A storage call may complete later.
//
// Roles:
//   learner   receives a copy from the primary. It answers no client.
//   backup    has every acknowledged change and can take the primary's place. Under a grant it answers reads.
//   primary   orders writes, answers reads and writes, and sends the changes to the backups and learners. `serve()`
//             begins the takeover. The primary serves once every backup has every change, until `stop()`.
//
// The replica owns the copy, and gives it to the class of its role: FollowerRole or PrimaryRole.
//
// Thread rule: the owner calls one method at a time, under its lock. See replica_actions.h for the effects. If a
// storage call completes later, its result comes through `ReplicaRunner`.
#pragma once

#include <memory>
#include <optional>
#include <span>

#include "replica/follower/follower_role.h"
#include "replica/given_grants.h"
#include "replica/primary/primary_role.h"
#include "replica/replica_runner.h"

namespace dht::replica {

class Replica final : public CopyOwner {
 public:
  /// The replica starts as a learner without a stream. `storage` may already hold entries: those of a founder, or a
  /// kept copy. A durable storage may also hold the replica's state from before a restart.
  Replica(PartitionId partition, std::unique_ptr<PartitionStorage> storage, ReplicaRunner& runner,
          const ReplicaOptions& options);
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  /// Null unless the role is `primary`.
  PrimaryRole* primary() noexcept { return copy_.role == Role::primary ? &*primary_ : nullptr; }
  bool is_serving() const noexcept { return primary_ && primary_->is_serving(); }
  /// May be null unless the role is `backup`.
  BackupReader* reader() noexcept { return follower_ ? &follower_->reader() : nullptr; }
  GivenGrants& read_grants() noexcept { return copy_.read_grants; }

  bool takes_joins() const noexcept { return primary_ && primary_->takes_joins(); }
  PartitionId partition() const noexcept { return copy_.partition; }
  Role role() const noexcept { return copy_.role; }
  Epoch epoch() const noexcept { return copy_.epoch; }
  /// The term of the primary that this replica follows. For a primary, its own term.
  Epoch primary_term() const noexcept { return copy_.stream.term; }
  /// The map revision that added this learner. Zero for a primary, and before the first stream.
  Revision since() const noexcept { return copy_.stream.since; }
  std::optional<ReplicaPosition> usable_at() const noexcept { return copy_.usable_at(); }
  /// False while a copy or a comparison is in flight, and after a read has met damage.
  bool is_whole() const noexcept { return copy_.is_complete && !copy_.storage.has_hole(); }
  ReplicaPosition position() const noexcept { return copy_.history.position(); }
  /// A primary does not count the entries of its ledger and the hidden entries of its trees, but their bytes.
  StorageStatistics statistics() const {
    StorageStatistics stored = copy_.storage.statistics();
    if (copy_.role == Role::primary) stored.entries -= std::min(stored.entries, primary_->hidden_entries());
    return stored;
  }
  EraseHistory& erases() noexcept { return copy_.erases; }
  std::uint64_t expiring_entries() const { return copy_.storage.expiring_entries(); }
  /// See `StorageCalls::fill_index`.
  bool fill_index(std::size_t max_bytes) { return copy_.storage.fill_index(max_bytes); }
  Journal& journal() noexcept { return copy_.journal; }
  WriteRecords& records() noexcept { return copy_.records; }
  /// What this node tells the leader about the partition. The node repeats it with each heartbeat.
  PartitionReport report() const;

  // These methods give the replica its role in the cluster map. `record` is the map's record of the partition.

  /// Makes this replica the primary in a new term. It sends the backups the changes that they lack, then serves. It
  /// keeps its entries and its clock. Its stamps begin at `time`.
  void serve(const PartitionRecord& record, ReplicaActions& effects, const JournalTime& time = {});
  /// See `PrimaryRole::begin_stopped`.
  void restart_stopped(const PartitionRecord& record, ReplicaActions& effects);
  /// Makes a new replica a backup of a partition that begins empty. The replica is complete, since there is no change
  /// yet.
  void begin_empty_backup(const PartitionRecord& record, ReplicaActions& effects);
  /// Makes this replica a backup. If the primary is down, the backup takes no more changes from that primary.
  void back_up(const PartitionRecord& record, bool is_primary_down, ReplicaActions& effects);
  /// Ends this replica's role as primary, because a newer map names another node. See `PrimaryRole::stop_alone`.
  void depose(ReplicaActions& effects);
  /// Keeps the entries, but follows no stream. Call it if the map gives this replica no role, but its copy may still be
  /// useful.
  void keep_without_role(ReplicaActions& effects);

  /// See FollowerRole. A primary refuses all pieces until it is drained, because it still has operations to answer.
  void on_piece(wire::StreamPiece&& piece, ReplicaActions& effects);
  bool follows(const wire::StreamId& stream) const noexcept { return follower_ && follower_->follows(stream); }

  /// A request or a frame of a stream that a replica will soon get.
  struct Expected {
    const Replica* replica = nullptr;
    bool is_primary = false;
    bool may_write = true;
    PartitionStorage::ExpectedKey key{};  ///< may be empty
  };
  /// Loads into the caches what the replicas will use. This is only a hint: see PartitionStorage::expect. The caller
  /// holds the locks of all these replicas.
  static void expect(std::span<Expected> batch) noexcept;
  /// Counts from the next `serve` or `PrimaryRole::configure`.
  void set_min_copies(std::uint32_t minimum) noexcept { copy_.min_copies = minimum; }
  /// A suspect primary stays stopped; see leader/integrity/suspect_partitions.h.
  void set_suspect(bool is_suspect) noexcept { copy_.is_suspect = is_suspect; }
  bool is_suspect() const noexcept { return copy_.is_suspect; }
  void set_pending_check(PendingCheck check) noexcept { copy_.pending_check = check; }
  bool is_uncompared() const noexcept { return copy_.pending_check != PendingCheck::none; }
  /// True if this uncompared copy has got all changes with which the primary of `term` took over.
  bool has_caught_up_in(Epoch term) const noexcept { return follower_ && follower_->caught_up_in() == term; }
  void note_written_keys(bool note) noexcept { copy_.notes_written_keys = note; }
  /// The newest version that the clock has seen or given. No entry of this replica has a newer version.
  Version last_version() const noexcept { return copy_.clock.last(); }
  /// Makes all later versions greater than `version`. Call it if the storage was filled with a kept copy. Call it
  /// before `serve`, since it sends nothing to followers.
  void raise_clock(Version version) noexcept;
  /// Forgets the progress of all merges up to map revision `by`. The map of that revision lists no joining node. The
  /// caller must refuse later batches of these merges.
  void forget_merges(Revision by) noexcept;

  bool is_idle() const noexcept;
  /// Returns the storage. `is_idle()` must be true, and the replica must not be used afterwards.
  std::unique_ptr<PartitionStorage> release() &&;

 private:
  void after_storage_call(ReplicaActions& effects) override;
  void on_storage_failure(ReplicaActions& effects) override;
  /// Call this at the end of each step that may change the role, and never from inside a role.
  void settle(ReplicaActions& effects);
  FollowerRole& follower() { return follower_ ? *follower_ : follower_.emplace(copy_); }
  PrimaryRole& become_primary(const PartitionRecord& record, ReplicaActions& effects);

  // The present role exists. The former one stays until no storage call can return to it.
  std::optional<PrimaryRole> primary_;
  std::optional<FollowerRole> follower_;
  PartitionCopy copy_;  // last member: destroyed first, with the handlers that its storage still has
};

}  // namespace dht::replica
