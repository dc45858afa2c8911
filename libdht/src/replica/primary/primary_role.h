// PrimaryRole: a replica as primary. It takes over, serves through its parts, and stops.
//
// Failover, hand-over and restart use the same steps: begin a new term, ask every backup for its position, send each
// backup the changes that it lacks, and serve when all backups have the last change. If a backup is out of reach or has
// another history, a newer map must remove the backup first. A stopped primary serves again only after a new takeover,
// in a later term.
//
// A partition with fewer holders than the minimum is *short*. Its primary serves no client and commits no client's
// write, but copies the partition to learners.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "replica/primary/chunk_reader.h"
#include "replica/primary/comparison.h"
#include "replica/primary/eviction.h"
#include "replica/primary/garbage_collector.h"
#include "replica/primary/join_writes.h"
#include "replica/primary/key_operations.h"
#include "replica/primary/ledger.h"
#include "replica/primary/polls.h"
#include "replica/primary/sequencer.h"

namespace dht::replica {

class PrimaryRole {
 public:
  explicit PrimaryRole(PartitionCopy& copy) : copy_(copy) {}
  PrimaryRole(const PrimaryRole&) = delete;
  PrimaryRole& operator=(const PrimaryRole&) = delete;

  /// True if this primary has taken over and is not stopped.
  bool is_serving() const noexcept { return status_.is_serving(); }
  /// True also if the partition is short.
  bool takes_joins() const noexcept { return status_.takes_joins(); }
  bool is_drained() const noexcept { return status_.is_drained; }
  /// True if this primary answers nothing any more, and so may follow its successor before the map says so.
  bool may_follow() const noexcept { return status_.is_drained || (followers_.has_backup_ahead() && is_idle()); }
  bool is_idle() const noexcept { return sequencer_.is_idle() && chunks_.is_idle(); }
  /// True while an operation waits for the storage, so that the statistics may lack its changes.
  bool waits_for_storage() const noexcept { return !sequencer_.turns().is_idle(); }
  /// False if each transaction that this partition has committed is applied everywhere.
  bool may_have_decisions() const noexcept {
    return ledger_.is_loaded() && !to_activate_ ? !ledger_.decisions().decided().empty() : !ledger_.is_empty();
  }
  bool has_waiting_reads() noexcept { return !sequencer_.waiting_reads().empty(); }
  void add_to(PartitionReport& report) const;
  void fetch_ahead(unsigned step) const noexcept;

  KeyOperations& keys() noexcept { return keys_; }
  Sequencer& sequencer() noexcept { return sequencer_; }
  Transactions& transactions() noexcept { return transactions_; }
  Ledger& ledger() noexcept { return ledger_; }
  const Ledger& ledger() const noexcept { return ledger_; }
  GarbageCollector& garbage() noexcept { return garbage_; }
  /// The number of entries with a reserved key.
  std::uint64_t hidden_entries() const noexcept {
    return ledger_.stored_entries() + sequencer_.tally().value_or(Tally()).hidden_entries();
  }
  Polls& polls() noexcept { return polls_; }
  JoinWrites& joins() noexcept { return joins_; }
  Expiry& expiry() noexcept { return expiry_; }
  Followers& followers() noexcept { return followers_; }
  ChunkReader& chunks() noexcept { return chunks_; }
  Comparison& comparison() noexcept { return comparison_; }
  Eviction evict(std::size_t most_bytes, ReplicaActions& effects) {
    return replica::evict({copy_, sequencer_, ledger_.intents(), transactions_, garbage_}, most_bytes, effects);
  }

  /// Enters the term of `record`. Call `activate` when the copy has applied all pieces of its former primary.
  void take_over(const PartitionRecord& record, ReplicaActions& effects);
  /// Operations from before a deposition must fail first: what they have read may be outdated.
  bool awaits_activation() const noexcept { return to_activate_ && !(status_.is_deposed && waits_for_storage()); }
  void activate(ReplicaActions& effects);
  /// `activate` calls this. Call it again after `Ledger::has_failed_to_load`.
  void load_ledger(ReplicaActions& effects);
  /// Takes the followers from a newer map with the same primary. Writes no longer wait for those that it lacks.
  void configure(const PartitionRecord& record, ReplicaActions& effects);
  /// Call it when `backup` is down or out of reach. If the backup has every change and `may_return` with its copy, it
  /// stays a backup until the next change. Otherwise this replica asks the leader to remove the backup.
  void on_backup_down(NodeId backup, bool may_return, ReplicaActions& effects);
  void on_ack(NodeId follower, const wire::StreamAck& ack, ReplicaActions& effects);
  /// Lets the backup of stream `id` answer reads, if no change can commit without it. Returns the committed position.
  std::optional<Seq> give_read_grant(NodeId backup, const wire::StreamId& id, std::uint64_t ask_number, Instant until);
  /// Call it when the last recall of the copy's `GivenGrants` has ended.
  void after_recall(ReplicaActions& effects);

  /// Stops serving if `epoch` is the present epoch. `report().stopped` becomes true when all operations have ended, and
  /// all backups and counted learners have acknowledged every change.
  void stop(Epoch epoch, ReplicaActions& effects);
  /// Stops serving and drains without waiting for any follower. Pending writes fail with outcome_unknown, since they
  /// may be lost. Pending reads fail with not_applied, so that the new primary can answer them.
  void stop_alone(ReplicaActions& effects);
  /// For a primary that has restarted. It never serves in the same term again, because it may have sent changes that
  /// its disk has lost.
  void begin_stopped() noexcept { status_.is_deposed = status_.is_stopping = status_.is_drained = true; }
  /// Call it when the copy has another role. Operations that still wait for the storage then fail.
  void resign() noexcept;
  void check_drained(ReplicaActions& effects);
  /// Fails all reads and polls that wait for a change with Errc::not_applied, so that the present primary is asked
  /// again. Open transactions are routed again, too.
  void send_readers_back(ReplicaActions& effects);

 private:
  void open_when_level(ReplicaActions& effects);
  void set_short(bool is_short, ReplicaActions& effects);

  PartitionCopy& copy_;
  TermStatus status_;
  Followers followers_{copy_};
  Sequencer sequencer_{copy_, status_, followers_, std::bind_front(&Polls::on_record, &polls_)};
  Ledger ledger_{copy_, sequencer_};
  GarbageCollector garbage_{copy_, sequencer_};
  Expiry expiry_{copy_, sequencer_, ledger_.intents()};
  Transactions transactions_{copy_, sequencer_, expiry_, ledger_};
  KeyOperations keys_{copy_, sequencer_, expiry_, transactions_};
  Polls polls_{copy_, sequencer_, transactions_};
  JoinWrites joins_{copy_, sequencer_, expiry_, ledger_.intents()};
  ChunkReader chunks_{copy_, followers_, sequencer_};
  Comparison comparison_{copy_, followers_, sequencer_};
  std::optional<PartitionRecord> to_activate_;
};

}  // namespace dht::replica
