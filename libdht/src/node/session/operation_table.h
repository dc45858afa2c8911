// OperationTable: the operations that are not answered yet. Only the caller that removes an operation from the table
// answers the operation. So each operation is answered once.
//
// Thread rule: all methods may be called from any thread. A function given to a method runs under the table's lock: it
// must not call the table or a handler.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <mutex>
#include <set>
#include <vector>

#include <dht/scheduler.h>

#include "base/id_map.h"
#include "node/session/deadline_wheel.h"
#include "node/session/operation.h"

namespace dht::node {

class OperationTable {
 public:
  using Filter = std::function<bool(const Operation&)>;

  OperationTable() = default;
  OperationTable(const OperationTable&) = delete;
  OperationTable& operator=(const OperationTable&) = delete;
  ~OperationTable() { take_all(true); }

  OperationId next_id() noexcept { return ++last_id_; }
  /// Adds the operation. Returns false if the table is closed; the caller then keeps the operation.
  bool add(OperationPtr& operation) {
    return add(operation, [](Operation&) {});
  }
  /// Like `add` above, but first calls `visitor` with the operation, before another thread can find it.
  template <typename Visitor>
  bool add(OperationPtr& operation, Visitor visitor) {
    std::lock_guard lock(mutex_);
    if (closed_) return false;
    visitor(insert(operation));
    return true;
  }
  /// Removes and returns the operation. Returns null if the operation has already ended.
  OperationPtr take(OperationId id) {
    return take(id, [](const Operation&) { return true; });
  }
  /// Like `take` above, but returns null and removes nothing if `is_wanted(operation)` is false.
  template <typename Wanted>
  OperationPtr take(OperationId id, Wanted is_wanted) {
    std::lock_guard lock(mutex_);
    Operation* const* const found = operations_.find(id);
    return found != nullptr && is_wanted(**found) ? remove(**found) : nullptr;
  }
  /// If the operation is still under way, calls `visitor` with it and returns true.
  template <typename Visitor>
  bool visit(OperationId id, Visitor visitor) {
    std::lock_guard lock(mutex_);
    Operation* const* const found = operations_.find(id);
    if (found == nullptr) return false;
    visitor(**found);
    return true;
  }
  /// Removes and returns the operations whose deadline has passed, in the order of their deadlines.
  std::vector<OperationPtr> take_expired(Instant now);
  /// Removes and returns the wanted operations, oldest first.
  std::vector<OperationPtr> take_if(const Filter& is_wanted);
  /// Removes and returns all operations. If `close` is true, no operation can be added afterwards.
  std::vector<OperationPtr> take_all(bool close);
  /// Parks the operations that were sent, if `is_lost` is true for them. Returns their ids.
  std::vector<OperationId> park_sent(const Filter& is_lost);
  /// Adds the nodes that owe an answer to an operation sent at `time` or earlier, except to a read that waits for a
  /// change.
  void add_nodes_awaited_since(Instant time, std::set<NodeId>& nodes) const;
  bool has(const Filter& is_wanted) const;
  /// Does not count operations for which `is_background` is true.
  std::size_t size() const noexcept { return size_.load(std::memory_order_relaxed); }

 private:
  /// An empty table keeps memory for at most this many cells.
  static constexpr std::size_t kMostKept = 16 * 1024;

  Operation& insert(OperationPtr& operation);
  OperationPtr remove(Operation& operation);
  std::vector<Operation*> find_all(const Filter& is_wanted) const;

  mutable std::mutex mutex_;
  base::IdMap<Operation*, kMostKept> operations_;  ///< owned by this table
  DeadlineWheel deadlines_;                        ///< the deadlines of `operations_`
  std::atomic<std::size_t> size_ = 0;              ///< read without the lock
  std::size_t background_ = 0;
  bool closed_ = false;
  std::atomic<OperationId> last_id_ = 0;
};

}  // namespace dht::node
