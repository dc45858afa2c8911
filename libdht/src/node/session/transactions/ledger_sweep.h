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
#include "node/session/table/background_writes.h"
#include "node/session/table/session_host.h"
#include "node/session/transactions/resolver.h"

namespace dht::node {

class LedgerSweep {
 public:
  LedgerSweep(PartitionTable& table, Resolver& resolver, const BackgroundWrites& background_writes, SessionHost& host)
      : table_(table), resolver_(resolver), background_writes_(background_writes), host_(host) {}

  /// Call it for `ReplicaActions::has_ledger_work`.
  void note_work(PartitionId partition) {
    with_work_.add(partition);
    if (!has_work_ && !has_work_.exchange(true)) host_.wake_housekeeping();
  }
  bool has_work() const noexcept { return has_work_; }
  /// Called regularly while `has_work`, and otherwise about once a second.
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

  void resume_deferred(Instant now);
  /// Returns false if the partition needs no further visit, or is in `deferred_`.
  bool visit(PartitionSlot& slot, Instant now, Due& due, ReplicaActions& effects);
  void note_oldest(PartitionId partition, const replica::Intent& intent, Instant now);

  PartitionTable& table_;
  Resolver& resolver_;
  const BackgroundWrites& background_writes_;
  SessionHost& host_;
  PartitionSet with_work_{table_.size()};
  std::atomic<bool> has_work_ = false;
  /// These only wait to forget their decisions. That can take as long as a backup is down, so the node may sleep.
  PartitionSet deferred_{table_.size()};
  Instant next_resumption_{Duration::min()};
  Instant next_run_{Duration::min()};
  std::optional<IntentStatus> oldest_so_far_;
  mutable base::Mutex mutex_;
  std::optional<IntentStatus> oldest_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::node
