// RetryList: the operations that are routed again at the next housekeeping, because no event will announce their turn.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <utility>
#include <vector>

#include "node/session/operation_table.h"
#include "node/session/partition_table.h"
#include "node/session/session_host.h"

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
    OperationPtr ended = operations_.take(id, [&](const Operation& one) { return !error || !is_retried(one, error); });
    if (!ended) add(id);
    return ended;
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
  bool is_retried(const Operation& one, std::error_code error) const {
    const bool has_kept_request = !one.facts.key.empty();
    return one.is_tried_again_after(error) ||
           (has_kept_request && table_.awaits_hand_over(one.partition, error, one.deadline - table_.now()));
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
