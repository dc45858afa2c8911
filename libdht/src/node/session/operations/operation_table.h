// OperationTable: the operations that are not answered yet. Only the caller that removes an operation from the table
// answers the operation. So each operation is answered once.
//
// The table has stripes, each with its own lock. A thread takes its ids in blocks, and the block selects the stripe. So
// threads seldom meet, and the ids of one thread grow.
//
// Thread rule: all methods may be called from any thread. A function given to a method runs under a lock of the table:
// it must not call the table or a handler.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <functional>
#include <mutex>
#include <set>
#include <vector>

#include <dht/scheduler.h>

#include "base/id_map.h"
#include "base/striped.h"
#include "node/session/operations/deadline_wheel.h"
#include "node/session/operations/operation.h"

namespace dht::node {

class OperationTable {
 public:
  using Filter = std::function<bool(const Operation&)>;

  OperationTable() = default;
  OperationTable(const OperationTable&) = delete;
  OperationTable& operator=(const OperationTable&) = delete;
  ~OperationTable() { take_all(true); }

  OperationId next_id() noexcept;
  /// Adds the operation. Returns false if the table is closed; the caller then keeps the operation.
  bool add(OperationPtr& operation) {
    return add(operation, [](Operation&) {});
  }
  /// Like `add` above, but first calls `visitor` with the operation, before another thread can find it.
  template <typename Visitor>
  bool add(OperationPtr& operation, Visitor visitor) {
    Stripe& stripe = stripe_of(operation->id);
    std::lock_guard lock(stripe.mutex);
    if (closed_) return false;
    visitor(insert(stripe, operation));
    return true;
  }
  /// Adds a call that is never routed, so that it can be cancelled, and ends when the node stops. `on_error` runs on
  /// any thread. Returns false if the table is closed; `on_error` gets Errc::stopped then.
  bool add_call(OperationId id, Instant deadline, Function<void(std::error_code)> on_error);
  /// Posts a task that owes a user an answer. A closed strand drops its tasks, so `task` gets Errc::stopped if the node
  /// stops first.
  void post(Scheduler& strand, Function<void(std::error_code)> task);
  /// Removes and returns the operation. Returns null if the operation has already ended.
  OperationPtr take(OperationId id) {
    return take(id, [](const Operation&) { return true; });
  }
  /// Like `take` above, but returns null and removes nothing if `is_wanted(operation)` is false.
  template <typename Wanted>
  OperationPtr take(OperationId id, Wanted is_wanted) {
    Stripe& stripe = stripe_of(id);
    std::lock_guard lock(stripe.mutex);
    Operation* const* const found = stripe.operations.find(id);
    return found != nullptr && is_wanted(**found) ? remove(stripe, **found) : nullptr;
  }
  /// If the operation is still under way, calls `visitor` with it and returns true.
  template <typename Visitor>
  bool visit(OperationId id, Visitor visitor) {
    Stripe& stripe = stripe_of(id);
    std::lock_guard lock(stripe.mutex);
    Operation* const* const found = stripe.operations.find(id);
    if (found == nullptr) return false;
    visitor(**found);
    return true;
  }
  /// For an operation whose result is certain to come.
  void lift_deadline(OperationId id);
  /// Removes and returns the operations whose deadline has passed, in the order of their deadlines.
  std::vector<OperationPtr> take_expired(Instant now);
  /// Removes and returns the wanted operations, in the order of their ids.
  std::vector<OperationPtr> take_if(const Filter& is_wanted);
  /// Removes and returns all operations. If `close` is true, no operation can be added afterwards.
  std::vector<OperationPtr> take_all(bool close);
  /// Parks the operations that were sent, if `is_lost` is true for them. Returns their ids.
  std::vector<OperationId> park_sent(const Filter& is_lost);
  /// Adds the nodes that owe an answer to an operation sent at `time` or earlier, except to a read that waits for a
  /// change.
  void add_nodes_awaited_since(Instant time, std::set<NodeId>& nodes) const;
  bool has(const Filter& is_wanted) const;
  /// In ascending order.
  std::vector<OperationId> ids_of(const Filter& is_wanted) const;
  /// A read at a backup must not overtake the writes that this node has sent before it. Partitions may share a count.
  WriteMark mark_write(PartitionId partition) noexcept {
    std::atomic<std::uint32_t>& writes = writes_[partition % writes_.size()];
    writes.fetch_add(1, std::memory_order_relaxed);
    return WriteMark(&writes);
  }
  bool may_await_write(PartitionId partition) const noexcept {
    return writes_[partition % writes_.size()].load(std::memory_order_relaxed) != 0;
  }
  /// Does not count operations for which `is_background` is true.
  std::size_t size() const noexcept;
  /// `size() >= limit`, but far from the limit it reads nothing that each operation writes.
  bool has_at_least(std::size_t limit) const noexcept {
    return reserved_.load(std::memory_order_relaxed) >= limit && size() >= limit;
  }

 private:
  static constexpr std::size_t kTableStripes = 8;
  static constexpr OperationId kIdsOfBlock = 4096;
  /// An empty stripe keeps memory for at most this many cells.
  static constexpr std::size_t kMostKept = 4 * 1024;

  struct alignas(base::kCacheLine) Stripe {
    mutable base::PlainMutex mutex;
    base::IdMap<Operation*, kMostKept> operations;  ///< owned by this table
    std::atomic<std::size_t> size = 0;              ///< read without the lock
    std::size_t reserved = 0;                       ///< at least `size`
    DeadlineWheel deadlines;
  };
  struct alignas(base::kCacheLine) IdSource {
    std::atomic<OperationId> next = 0;
  };

  Stripe& stripe_of(OperationId id) noexcept { return stripes_[id / kIdsOfBlock % kTableStripes]; }
  Operation& insert(Stripe& stripe, OperationPtr& operation);
  OperationPtr remove(Stripe& stripe, Operation& operation);
  static std::vector<Operation*> find_all(const Stripe& stripe, const Filter& is_wanted);

  std::array<std::atomic<std::uint32_t>, 1024> writes_{};
  std::array<Stripe, kTableStripes> stripes_;
  std::array<IdSource, base::kStripes> ids_;
  std::atomic<OperationId> next_block_ = 0;
  std::atomic<std::size_t> reserved_ = 0;  ///< the sum of the stripes
  std::atomic<bool> closed_ = false;
};

}  // namespace dht::node
