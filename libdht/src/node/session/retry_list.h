// RetryList: the operations that are routed again at the next housekeeping, because no event will announce their turn.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <utility>
#include <vector>

#include "node/session/partition_table.h"

namespace dht::node {

class RetryList {
 public:
  explicit RetryList(const PartitionTable& table) : table_(table) {}

  void add(OperationId id) {
    const auto park = [](Operation& operation) { operation.state = Operation::State::parked; };
    if (!table_.parts().operations.visit(id, park)) return;
    // The housekeeping must be woken, because it sleeps while only polls are in flight.
    keep(id) ? table_.parts().host.wake_housekeeping() : table_.parts().host.route_in_current_session(id);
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
  bool keep(OperationId id) {
    const base::Lock lock(mutex_);
    if (table_.is_retired()) return false;
    ids_.push_back(id);
    return true;
  }

  const PartitionTable& table_;
  mutable base::Mutex mutex_;
  std::vector<OperationId> ids_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::node
