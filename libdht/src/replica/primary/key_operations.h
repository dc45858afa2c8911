// KeyOperations: gets, writes and scans at a primary.
//
// A write is answered only when this node's storage, every backup and every counted learner have it. A read never
// returns a value that could still be lost. So a read waits for earlier writes of its key that are still pending, but
// not for later writes. The answer to a failed precondition waits in the same way. A scan waits until it has the
// partition to itself, so it sees every write that was begun before it.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <optional>
#include <string_view>

#include "replica/primary/transactions.h"

namespace dht::replica {

struct ReadRequest {
  std::string_view key{};
  std::optional<Version> changed_from{};  ///< see ReadOptions::changed_from
  std::uint64_t until_ms = 0;             ///< the read may wait for a change until this time of the steady clock
  OperationId operation = 0;              ///< names a woken read to the replica's owner; zero for the read of a peer
  bool takes_head = false;                ///< see `ReadOptions::summarizes`
};

class KeyOperations {
 public:
  KeyOperations(PartitionCopy& copy, Sequencer& sequencer, Expiry& expiry, Transactions& transactions) noexcept
      : copy_(copy), sequencer_(sequencer), expiry_(expiry), transactions_(transactions) {}

  // Call these only while the primary serves. If a call returns an outcome, it has not used `handler`.
  // If a call returns nullopt, it has taken `handler`, and a later step answers. If the storage refuses an operation,
  // nothing has changed and the error is Errc::not_applied.

  std::optional<ReadOutcome> get(const ReadRequest& request, const ClusterTime& time, GetHandler& handler,
                                 ReplicaActions& effects);
  /// Of `options`, ignores the deadline.
  std::optional<WriteOutcome> write(const WriteRequest& request, const WriteOptions& options, const OperationTime& time,
                                    WriteHandler& handler, ReplicaActions& effects, Shortage shortage = {});
  /// Reads part of the entries, for listings and for a joining node that copies its table. May be called at any time.
  /// Returns no entries if this primary is drained: another node then is or becomes the primary.
  /// Given a `time`, which needs a serving primary, it erases and leaves out the entries that may expire at this time.
  /// A tree of up to `most_flat_bytes` comes in its flat form, and any other one as its head.
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler& handler,
                                        ReplicaActions& effects, const ClusterTime& time = {},
                                        const ScanFilter& filter = {}, std::size_t most_flat_bytes = 0);

 private:
  struct WriteJob;
  struct ScanJob;

  // `start_...` runs when the operation may use the storage.
  std::optional<ReadOutcome> start_get(const ReadRequest& request, const ClusterTime& time, GetHandler& handler,
                                       ReplicaActions& effects);
  std::optional<ReadOutcome> finish_get(const ReadRequest& request, const ClusterTime& time, StorageReadResult& read,
                                        GetHandler& handler, ReplicaActions& effects);
  void get_as_transaction(const ReadRequest& request, const ClusterTime& time, GetHandler handler,
                          ReplicaActions& effects);
  std::optional<WriteOutcome> start_write(WriteJob& job, WriteHandler& handler, ReplicaActions& effects);
  std::optional<WriteOutcome> apply_write(WriteJob& job, const StorageReadResult& read, WriteHandler& handler,
                                          ReplicaActions& effects);
  std::optional<WriteOutcome> answer_unchanged(std::string_view key, const WriteOutcome& outcome,
                                               WriteHandler& handler);
  void write_as_transaction(const WriteJob& job, WriteHandler handler, ReplicaActions& effects);
  std::optional<StorageScanResult> start_scan(const ScanJob& job, StorageScanHandler& handler, ReplicaActions& effects);
  std::optional<StorageScanResult> flatten_scan(StorageScanResult scanned, const ScanJob& job,
                                                StorageScanHandler& handler, ReplicaActions& effects);
  std::optional<StorageScanResult> finish_scan(StorageScanResult scanned, const ClusterTime& time,
                                               StorageScanHandler& handler, ReplicaActions& effects);

  PartitionCopy& copy_;
  Sequencer& sequencer_;
  Expiry& expiry_;
  Transactions& transactions_;
};

}  // namespace dht::replica
