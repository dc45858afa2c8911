// ReplicaActions: the effects of one step of a replica. The owner takes `written_keys`, and queues `pieces`,
// `chunk_asks` and `ack`, while it still holds the replica's lock, since their order matters. It carries out all other
// effects after it has released the lock.
//
// Thread rule: plain values.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/scheduler.h>
#include <dht/storage.h>
#include <dht/table.h>

#include "base/small_vector.h"
#include "replica/merge.h"
#include "wire/replication.h"

namespace dht::replica {

/// The number of a change in the history of its partition: 1, 2, ...
using Seq = std::uint64_t;

struct ReadOutcome {
  std::error_code error{};
  std::optional<Entry> entry{};
};

struct WriteOutcome {
  std::error_code error{};
  WriteResult result{};
};

struct TransactionOutcome {
  std::error_code error{};
  TransactionResult result{};
};

/// Called with the outcome of `JoinWrites::merge` or `JoinWrites::drop_copies`.
using DoneHandler = Function<void(std::error_code)>;

struct ReplicaActions {
  struct Read {
    GetHandler handler{};
    ReadOutcome outcome{};
    /// The value of `outcome.entry`, if one change has woken several reads. Each gets its copy only when it is
    /// answered, which the owner may defer.
    std::shared_ptr<const std::string> shared_value{};
    OperationId operation = 0;  ///< see `ReadRequest`

    void answer() {
      if (shared_value && outcome.entry) outcome.entry->value = Value(*shared_value);
      handler(outcome.error, std::exchange(outcome.entry, std::nullopt));
    }
  };
  struct Write {
    WriteHandler handler{};
    WriteOutcome outcome{};
    std::optional<Instant> waited_since{};  ///< set if the answer has waited until its own change was committed
  };
  struct Transaction {
    TransactionHandler handler{};
    TransactionOutcome outcome{};
    bool has_written = false;  ///< false: the transaction has only read, and may be repeated
    std::optional<Instant> waited_since{};
  };
  struct Done {
    DoneHandler handler{};
    std::error_code error{};
  };
  struct Scan {
    StorageScanHandler handler{};
    StorageScanResult scanned{};
  };
  struct Piece {
    NodeId follower{};
    wire::StreamPiece piece{};
  };
  struct WrittenKey {
    std::string key{};
    Version version_before = 0;  ///< zero if there was no entry
    ClusterId ended_copy_of{};   ///< if the entry has expired or was evicted: its `copy_of`
  };
  struct ChunkRequest {
    NodeId learner{};
    wire::StreamId stream{};
  };

  /// Not defaulted: g++ would clear the whole object with a string instruction, which is slow at this size.
  ReplicaActions() noexcept {}  // NOLINT(modernize-use-equals-default)

  base::SmallVector<Read, 1> reads{};
  base::SmallVector<Write, 1> writes{};
  std::vector<Transaction> transactions{};
  std::vector<Done> done{};
  std::vector<Scan> scans{};
  std::vector<WrittenKey> written_keys{};  ///< see `PartitionCopy::notes_written_keys`; take them before the unlock
  base::SmallVector<Piece, 2> pieces{};    ///< send them in this order, on the replication lane
  std::vector<ChunkRequest> chunk_asks{};  ///< for each item, call `ChunkReader::give_chunk` once, later
  std::optional<wire::StreamAck> ack{};    ///< send it over the connection on which the piece came
  bool report_changed = false;             ///< `Replica::report()` has changed: tell the leader at once
  bool learner_is_level = false;           ///< a learner has become level: tell the leader soon
  bool has_read_chunk = false;             ///< a read that `give_chunk` has granted is over
  bool has_dropped_backup_ahead = false;   ///< the map has removed a backup that has changes which this primary lacks
  MergeConflicts doubts{};
  std::size_t expired = 0;  ///< numbers of entries
  std::size_t evicted = 0;
  std::uint64_t grown_bytes = 0;  ///< what a client's write has added, in a cluster that evicts
  std::size_t copied_bytes = 0;   ///< the part of `pieces` that makes copies or brings them up to date
  std::size_t touched_bytes = 0;  ///< of values, read and written for clients
  bool is_due_earlier = false;    ///< an entry may end, or a read may wait, that `ExpirySweep` does not know
  bool has_logged_write = false;  ///< a durable storage has applied a client's write inline; its sync may be pending
  bool recalls = false;           ///< call `GivenGrants::send_recalls` before the unlock
  /// The replica now serves: call `Expiry::begin_grace` before the unlock. Waiting operations can then continue.
  bool opened = false;
  bool unblocks = false;           ///< an intent or a transaction has ended: run the parked operations again
  bool has_ledger_work = false;    ///< the partition has an intent or a decision that `LedgerSweep` may not know
  bool has_garbage = false;        ///< the partition has garbage that `TreeSweep` may not know
  bool has_corrupt_tree = false;   ///< see `Transactions::corrupt_key`
  bool has_dropped_patch = false;  ///< an intent was applied without the change of an entry that had another version

  // Each `answer` takes the result of one of the replica's methods. It passes an outcome to the handler after the step.
  // If the result is nullopt, the replica has taken the handler and answers later.
  void answer(GetHandler& handler, std::optional<ReadOutcome> outcome) {
    if (outcome) reads.push_back({std::move(handler), std::move(*outcome)});
  }
  void answer(WriteHandler& handler, std::optional<WriteOutcome> outcome) {
    if (outcome) writes.push_back({std::move(handler), *outcome});
  }
  void answer(TransactionHandler& handler, std::optional<TransactionOutcome> outcome) {
    if (outcome) transactions.push_back({std::move(handler), std::move(*outcome)});
  }
  void answer(StorageScanHandler& handler, std::optional<StorageScanResult> scanned) {
    if (scanned) scans.push_back({std::move(handler), std::move(*scanned)});
  }
};

/// The chunks of a copy that its learner has not acknowledged. Live writes do not count.
struct ChunksInFlight {
  std::size_t sent_bytes = 0;
  std::size_t reading_bytes = 0;  ///< zero unless a chunk is being read
  bool reads_range = false;       ///< that chunk is only one differing range of an old copy
};

}  // namespace dht::replica
