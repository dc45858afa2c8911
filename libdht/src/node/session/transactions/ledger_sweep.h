// LedgerSweep: ends the transactions that a lost message or a failover has left behind. It pushes the intents of this
// node's primaries, repeats the applies of their decisions, and lets them forget the decisions that are applied.
//
// Thread rule: `run` on the strand, the other methods from any thread.
#pragma once

#include <atomic>
#include <optional>
#include <vector>

#include <dht/node.h>

#include "base/mutex.h"
#include "node/session/table/session_host.h"
#include "node/session/transactions/resolver.h"

namespace dht::node {

class LedgerSweep {
 public:
  LedgerSweep(PartitionTable& table, Resolver& resolver, SessionHost& host)
      : table_(table), resolver_(resolver), host_(host) {}

  /// Call it for `ReplicaActions::has_ledger_work`.
  void note_work(PartitionId partition) {
    with_work_.add(partition);
    if (!has_work_ && !has_work_.exchange(true)) host_.wake_housekeeping();
  }
  bool has_work() const noexcept { return has_work_; }
  /// Called regularly while `has_work`.
  void run(Instant now);
  /// As the last `run` has found it.
  std::optional<IntentStatus> oldest_intent() const;

 private:
  struct DuePush {
    PartitionId home = 0;
    request::Push request{};
  };
  struct Due {
    std::vector<DuePush> pushes{};
    std::vector<replica::StoredDecision> applies{};
  };

  /// Returns false if the partition needs no further visit.
  bool visit(PartitionSlot& slot, Instant now, Due& due, ReplicaActions& effects);
  void note_oldest(PartitionId partition, const replica::Intent& intent, Instant now);

  PartitionTable& table_;
  Resolver& resolver_;
  SessionHost& host_;
  PartitionSet with_work_{table_.size()};
  std::atomic<bool> has_work_ = false;
  Instant next_run_{Duration::min()};
  std::optional<IntentStatus> oldest_so_far_;
  mutable base::Mutex mutex_;
  std::optional<IntentStatus> oldest_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::node
