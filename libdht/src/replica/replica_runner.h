// ReplicaRunner: gives a replica the result of a storage call that completes later.
//
// Implementations: node::PartitionTable, and one in the replica's tests.
//
// Thread rule: `reenter` is called from any thread, with no lock held.
#pragma once

#include <dht/function.h>
#include <dht/types.h>

#include "replica/replica_actions.h"

namespace dht::replica {

struct PartitionCopy;

/// The replica, as its storage calls see it.
class CopyOwner {
 public:
  /// Runs after the continuation of each storage call that has completed later.
  virtual void after_storage_call(ReplicaActions& effects) = 0;
  /// The replica must confirm nothing more, as after a crash.
  virtual void on_storage_failure(ReplicaActions& effects) = 0;

 protected:
  ~CopyOwner() = default;
};

using Step = Function<void(CopyOwner&, ReplicaActions&)>;

class ReplicaRunner {
 public:
  /// Takes the replica's lock, runs the step and carries its effects out. Does nothing if the replica is gone.
  virtual void reenter(PartitionId partition, Step step) = 0;
  /// See `Transport::is_congested`. Called under the replica's lock.
  virtual bool has_congested_backup(PartitionId /*partition*/) { return false; }
  /// False if a learner must end its incomplete copy instead of storing the changes. Called under the replica's lock.
  virtual bool admits_to_copy(const PartitionCopy& /*copy*/, const wire::Changes& /*changes*/) { return true; }
  /// True if the node would have room even for a rebalancing after it has stored so many further bytes.
  virtual bool has_spare_room(std::uint64_t /*bytes*/) { return true; }

 protected:
  ~ReplicaRunner() = default;
};

}  // namespace dht::replica
