// TransactionHost: does for a Primary what involves other partitions, and so cannot happen under the lock of its slot.
//
// Implementations: node::Coordinators.
//
// Thread rule: may be called from any thread, with no lock held.
#pragma once

#include <dht/table.h>

#include "request/two_phase.h"

namespace dht::node {

class TransactionHost {
 public:
  /// Runs a transaction over several partitions, whose home this node serves. It commits only until `deadline`.
  virtual void coordinate(OwnedSteps steps, const wire::WriteAttempt& attempt, Instant deadline,
                          TransactionHandler handler) = 0;
  /// Asks `home` about an intent in the partition `participant`, and ends the intent if it is decided.
  virtual void push(PartitionId participant, PartitionId home, const request::Push& request) = 0;

 protected:
  ~TransactionHost() = default;
};

}  // namespace dht::node
