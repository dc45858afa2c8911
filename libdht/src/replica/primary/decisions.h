// Decisions: the transactions of which a partition is the home. A transaction is *open*, only in memory, until its
// commit is numbered. Then it has a decision, until all participants have applied it. Any other id is aborted, or so
// old that no participant has its intent.
//
// Thread rule: guarded by the replica's lock. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include <dht/error.h>
#include <dht/scheduler.h>

#include "replica/ledger_format.h"
#include "replica/primary/abort_cause.h"
#include "replica/replica_actions.h"
#include "request/two_phase.h"
#include "wire/data.h"

namespace dht::replica {

struct OpenTransaction {
  wire::TransactionId id = 0;
  std::uint32_t earlier_attempts = 0;
  std::size_t participants = 0;
  DoneHandler on_abort{};  ///< gets an AbortCause, unless the id is committed or closed
};

struct Decision {
  StoredDecision stored{};              ///< its participants are sorted
  Seq seq = 0;                          ///< of the commit; zero if it is of an earlier term
  Instant next_apply{Duration::min()};  ///< when to ask the participants again
};

class Decisions {
 public:
  /// True if further transactions must wait, so that the ledger stays small.
  bool is_full() const noexcept { return open_.size() + decided_.size() >= kMostIds || participants_ >= kMostNamed; }
  bool has_open() const noexcept { return !open_.empty(); }
  bool is_open(wire::TransactionId id) const noexcept;
  std::span<Decision> decided() noexcept { return decided_; }
  std::span<const Decision> decided() const noexcept { return decided_; }

  void open(OpenTransaction transaction);
  /// Returns false if the id was not open.
  bool close(wire::TransactionId id, ReplicaActions& effects);
  /// Aborts all open transactions with AbortCause::route_again.
  void abort_all(ReplicaActions& effects);
  /// Aborts an open transaction for a wound, or if it has blocked a request for `patience`. That time doubles with each
  /// attempt, so that a slow transaction can finish.
  request::Push::Result push(const request::Push& request, Duration patience, ReplicaActions& effects);

  /// Call it in the step that numbers the commit, and for each decision of an earlier term.
  void add(Decision decision);
  /// Ends a round of applies. `participants` is sorted. Returns true if no other is left, and drops the decision.
  bool note_applied(wire::TransactionId id, std::span<const PartitionId> participants, Instant next_apply);
  void drop_decided() noexcept;

 private:
  static constexpr std::size_t kMostIds = 256;
  static constexpr std::size_t kMostNamed = std::size_t{16} * 1024;

  void remove(std::vector<OpenTransaction>::iterator open);

  std::vector<OpenTransaction> open_;
  std::vector<Decision> decided_;
  std::size_t participants_ = 0;  ///< of all these
};

}  // namespace dht::replica
