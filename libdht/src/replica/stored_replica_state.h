// StoredReplicaState: what a durable storage keeps for a replica besides its entries, mainly its position in the
// history. State and entries are always written together. A restarted node reports only what this state says.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/types.h>

#include "replica/ledger_format.h"
#include "replica/replica_actions.h"
#include "wire/replication.h"

namespace dht::replica {

struct StoredReplicaState {
  /// The term of the primary that the replica followed last. For a primary, its own term.
  Epoch followed = 0;
  /// The map revision that added this learner, which ignores older maps. The value stays when it becomes a backup.
  Revision since = 0;
  /// True if the replica has every change up to `seq`. After a restart, an incomplete new copy is dropped.
  bool is_complete = false;
  /// The former position of an old copy that is being brought up to date.
  std::optional<ReplicaPosition> patched_from{};
  Seq seq = 0;
  Version clock = 0;
  std::vector<wire::TermHistoryEntry> starts{};
  std::vector<wire::LastMergedBatch> merges{};
  /// Spares a restart a read in each partition. It has a byte only if there is a ledger, and so only in format 7.
  LedgerState ledger = LedgerState::absent;

  bool operator==(const StoredReplicaState&) const = default;
};

std::string encode(const StoredReplicaState& state);
/// Returns nullopt if the bytes are malformed.
std::optional<StoredReplicaState> decode_replica_state(std::string_view bytes);

}  // namespace dht::replica
