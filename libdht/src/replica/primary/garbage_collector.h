// GarbageCollector: erases the pages of trees that have ended, in small changes. It also loads the partition's Tally.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <optional>

#include "replica/primary/sequencer.h"

namespace dht::replica {

class GarbageCollector {
 public:
  GarbageCollector(PartitionCopy& copy, Sequencer& sequencer) noexcept : copy_(copy), sequencer_(sequencer) {}

  /// Reads the tally of earlier terms, and then calls `then`. If the storage cannot read it, the primary serves all
  /// the same, but refuses the changes that need the tally, and `sweep` tries again.
  void load(OperationQueue::Task then, ReplicaActions& effects);
  bool is_loaded() const noexcept { return is_loaded_; }

  bool has_work() const noexcept { return !sequencer_.tally() || sequencer_.tally()->has_garbage(); }
  /// True while a step waits for its turn or for the storage.
  bool is_sweeping() const noexcept { return is_sweeping_; }
  /// True until the last step is committed.
  bool is_pending() const noexcept { return is_sweeping_ || sequencer_.pending().contains(last_seq_); }
  /// Begins one step, which erases the leaves of one inner page at most. Call it only while the primary serves, and
  /// not while `is_sweeping`.
  void sweep(ReplicaActions& effects);

 private:
  template <typename Then>
  void read(std::string_view key, ReplicaActions& effects, Then then);
  void take_tally(const StorageReadResult& read, ReplicaActions& effects);
  void begin_step(ReplicaActions& effects);
  void take_garbage(const StorageReadResult& read, ReplicaActions& effects);
  void erase(base::Garbage garbage, const std::optional<StoredEntry>& last_page, ReplicaActions& effects);

  PartitionCopy& copy_;
  Sequencer& sequencer_;
  bool is_loaded_ = false;
  bool is_sweeping_ = false;
  Seq last_seq_ = 0;
};

}  // namespace dht::replica
