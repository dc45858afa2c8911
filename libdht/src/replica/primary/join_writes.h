// JoinWrites: what a join changes at a primary. It merges the table of a joining node, marks entries as copies of
// another cluster's entries, and drops the copies that are still unchanged.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <optional>
#include <string_view>

#include "replica/primary/expiry.h"

namespace dht::replica {

class JoinWrites {
 public:
  JoinWrites(PartitionCopy& copy, Sequencer& sequencer, Expiry& expiry, const Intents& intents) noexcept
      : copy_(copy), sequencer_(sequencer), expiry_(expiry), intents_(intents) {}

  // Call these only while the primary serves.

  /// Applies a batch of a joining node's entries. A repeated batch changes nothing and succeeds. Fails with
  /// Errc::invalid_argument if an earlier batch is missing or a change is invalid.
  void merge(wire::MergeBatch batch, const OperationTime& time, DoneHandler handler, ReplicaActions& effects);
  /// Erases the entries whose `copy_of` is `cluster`. The erases are replicated like those of clients. After an error
  /// some of these entries may still exist; the caller may repeat the call.
  void drop_copies(ClusterId cluster, DoneHandler handler, ReplicaActions& effects);
  /// Marks the entry of `key` as an unchanged copy from `cluster`, if the entry still has `version`. The entry keeps
  /// this version. Errors are ignored: if the mark is missing, a later join only copies the entry again.
  void mark_copy(std::string_view key, Version version, ClusterId cluster, ReplicaActions& effects);

 private:
  struct MergeJob;
  struct MarkJob;
  struct DropJob;

  void start_merge(MergeJob job, ReplicaActions& effects);
  void decide_merge(MergeJob job, ReplicaActions& effects);
  void decide_entry(MergeJob& job, std::optional<StoredEntry> entry, ReplicaActions& effects);
  void apply_merge(MergeJob job, ReplicaActions& effects);
  void start_mark(MarkJob job, ReplicaActions& effects);
  void apply_mark(const MarkJob& job, const StorageReadResult& read, ReplicaActions& effects);
  void queue_drop(DropJob job, ReplicaActions& effects);
  void start_drop(DropJob job, ReplicaActions& effects);
  void erase_copies(DropJob job, const StorageScanResult& scanned, ReplicaActions& effects);
  void go_on_dropping(DropJob job, ReplicaActions& effects);

  PartitionCopy& copy_;
  Sequencer& sequencer_;
  Expiry& expiry_;
  const Intents& intents_;
};

}  // namespace dht::replica
