// RetryList: the operations that are routed again at the next housekeeping, because no event will announce their turn.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <utility>
#include <vector>

#include "node/session/operations/operation_table.h"
#include "node/session/table/partition_table.h"
#include "node/session/table/session_host.h"

namespace dht::node {

class RetryList {
 public:
  RetryList(const PartitionTable& table, OperationTable& operations, SessionHost& host)
      : table_(table), operations_(operations), host_(host) {}

  void add(OperationId id) {
    const auto park = [](Operation& operation) { operation.state = Operation::State::parked; };
    if (!operations_.visit(id, park)) return;
    // The housekeeping must be woken, because it sleeps while only polls are in flight.
    keep(id) ? host_.wake_housekeeping() : host_.route_in_current_session(id);
  }
  /// Removes and returns an operation that ends with `error`. If it is tried again instead, adds it and returns null.
  OperationPtr take_or_add(OperationId id, std::error_code error) {
    if (!error || !is_retried(id, error)) return operations_.take(id);
    add(id);
    return nullptr;
  }
  std::vector<OperationId> take() {
    const base::Lock lock(mutex_);
    return std::exchange(ids_, {});
  }
  bool is_empty() const {
    const base::Lock lock(mutex_);
    return ids_.empty();
  }

 private:
  /// Asks the PartitionTable without a lock, because it calls the program's storage.
  bool is_retried(OperationId id, std::error_code error) const {
    bool is_repeated = false;
    PartitionId partition = 0;
    Duration time_left{0};  // none if the operation has not kept its request
    operations_.visit(id, [&, now = table_.now()](const Operation& one) {
      // Only the client that has made an attempt may repeat it.
      const bool is_routed_again = error == wire::kWrongTerm && !one.is_repeatable() && !one.is_relayed;
      is_repeated = one.is_tried_again_after(error) || (is_routed_again && !one.facts.key.empty());
      partition = one.partition;
      if (!one.facts.key.empty()) time_left = one.deadline - now;
    });
    return is_repeated || table_.awaits_hand_over(partition, error, time_left);
  }
  bool keep(OperationId id) {
    const base::Lock lock(mutex_);
    if (table_.is_retired()) return false;
    ids_.push_back(id);
    return true;
  }

  const PartitionTable& table_;
  OperationTable& operations_;
  SessionHost& host_;
  mutable base::Mutex mutex_;
  std::vector<OperationId> ids_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::node
