// ReplicationLog: a replica's position in the history of its partition, and the last changes of that history.
//
// Every change has a number and the term of the primary that numbered it. A term has one primary, which gives each
// number once. So if a number has the same term in two histories, all changes up to that number are the same (as in
// Raft's logs). If a replica's position is in the primary's history, the replica lacks only the later changes.
//
// A change is kept until every counted follower is known to have it, because a new primary may have to send it to
// others. For followers that return after an absence, the log remembers only which keys were changed.
//
// Thread rule: guarded by the replica's lock. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <dht/membership.h>

#include "base/accounting/request_memory.h"
#include "base/assert.h"
#include "base/ring_queue.h"
#include "replica/change_index.h"
#include "replica/replica_actions.h"
#include "wire/replication.h"

namespace dht::replica {

class ReplicationLog {
 public:
  /// A kept change, with all that is needed to send it again.
  struct LoggedChange {
    Seq seq = 0;
    std::vector<wire::LastMergedBatch> merges{};
    wire::Changes changes{};
    wire::JournalMark mark{};
    RequestMemory::Reservation patched{};  ///< set at the primary if the change was sent as patches
  };

  explicit ReplicationLog(ChangeIndex index = ChangeIndex()) noexcept : index_(std::move(index)) {}

  Seq seq() const noexcept { return seq_; }
  /// The position of the last change; its term is zero if there is no change.
  ReplicaPosition position() const noexcept { return {term_of(seq_), seq_}; }
  const std::vector<wire::TermHistoryEntry>& starts() const noexcept { return starts_; }

  /// True if the changes up to `position` are a prefix of this history. False if `position` is too old to decide this.
  bool contains(const ReplicaPosition& position) const noexcept;

  /// Begins the term of the primary that takes over in `epoch`.
  void begin_term(Epoch epoch);
  /// Replaces this history when a new copy begins. Drops all kept changes.
  void begin_copy(Seq seq, std::vector<wire::TermHistoryEntry> starts);
  /// Takes the term starts of the primary's history. This history must be a prefix of that history.
  void adopt(std::vector<wire::TermHistoryEntry> starts) { starts_ = std::move(starts); }

  /// Advances the position to the next change, which must have the number `seq`.
  template <typename Changes = wire::Changes>
  void extend(Seq seq, const Changes& changes = {}) {
    DHT_ASSERT(seq == seq_ + 1);
    seq_ = seq;
    index_.add(changes);
  }
  /// Keeps `logged`, the last change. If the change before it is not kept, drops all older changes.
  void keep(LoggedChange&& logged);
  /// Drops changes up to the number `committed`, which every counted follower has.
  void forget(Seq committed);
  /// True if every change after the number `seq` is kept.
  bool has_all_after(Seq seq) const noexcept;
  /// Returns the ranges of the scan order in which entries were changed after the number `seq`, which is at most
  /// `seq()`. Returns nullopt if the log does not reach back so far.
  std::optional<std::vector<wire::ScanRange>> changed_after(Seq seq) const { return index_.ranges_of_last(seq_ - seq); }
  /// Loads into the caches what the next calls of `keep` and `forget` will use.
  void fetch_ahead() const noexcept { kept_.fetch_ahead(); }
  void fetch_first_kept() const noexcept {
    if (!kept_.empty()) kept_.front().changes.fetch_ahead();
  }
  const base::RingQueue<LoggedChange>& kept() const noexcept { return kept_; }

 private:
  Epoch term_of(Seq seq) const noexcept;

  Seq seq_ = 0;
  std::vector<wire::TermHistoryEntry> starts_;  ///< in ascending order; the oldest may be missing
  base::RingQueue<LoggedChange> kept_;          ///< their numbers have no gap
  ChangeIndex index_;
};

}  // namespace dht::replica
