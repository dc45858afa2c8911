// TransactionHost: does for a Primary what involves other partitions, and so cannot happen under the lock of its slot.
//
// Implementations: node::Coordinators.
//
// Thread rule: may be called from any thread, with no lock held.
#pragma once

#include <string>

#include <dht/table.h>

#include "request/two_phase.h"

namespace dht::node {

/// A request::Transact with copies of its bytes.
struct OwnedTransaction {
  explicit OwnedTransaction(const request::Transact& request)
      : steps(request.steps()), attempt(request.attempt), extras(request.extras), caller_records(extras.records) {
    extras.records = {};
  }

  OwnedSteps steps;
  wire::WriteAttempt attempt;
  detail::TransactionExtras extras;  ///< without its records
  std::string caller_records;
};

class TransactionHost {
 public:
  /// Runs a transaction over several partitions, whose home this node serves. It commits only until `deadline`.
  virtual void coordinate(OwnedTransaction transaction, Instant deadline, TransactionHandler handler) = 0;
  /// Asks `home` about an intent in the partition `participant`, and ends the intent if it is decided.
  virtual void push(PartitionId participant, PartitionId home, const request::Push& request) = 0;

 protected:
  ~TransactionHost() = default;
};

}  // namespace dht::node
