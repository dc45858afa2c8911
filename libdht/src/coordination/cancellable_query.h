// CancellableQuery: sends the queries of one watch to its table, one at a time. Another thread can cancel them at any
// moment, also before the id of the operation is known.
//
// Thread rule: `cancel` from any thread; the other methods from one thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

#include <dht/table.h>

#include "base/handler_scope.h"

namespace dht::client {

class CancellableQuery {
 public:
  explicit CancellableQuery(Table& table) : table_(&table) {}

  /// The handler may destroy this object.
  void send(const ChangeQuery& query, ChangePageHandler handler) {
    const std::shared_ptr<Shared> shared = shared_;
    Table& table = *table_;
    std::unique_lock lock(shared->mutex);
    const std::uint64_t number = ++shared->generation;
    const bool is_cancelled = shared->is_cancelled;
    lock.unlock();
    if (is_cancelled) return void(base::refuse(Errc::cancelled, std::move(handler)));
    const OperationId operation = table.read_changes(
        query, [shared, handler = std::move(handler)](std::error_code error, ChangePage page) mutable {
          shared->end();
          handler(error, std::move(page));
        });
    lock.lock();
    if (shared->generation != number) return;  // the answer has come
    if (!shared->is_cancelled) {
      shared->operation = operation;
      return;
    }
    lock.unlock();
    table.cancel(operation);
  }

  /// Cancels the query in flight, and all further ones until `allow`.
  void cancel() {
    std::unique_lock lock(shared_->mutex);
    shared_->is_cancelled = true;
    const OperationId operation = std::exchange(shared_->operation, 0);
    lock.unlock();
    if (operation != 0) table_->cancel(operation);
  }

  void allow() {
    const std::lock_guard lock(shared_->mutex);
    shared_->is_cancelled = false;
  }

 private:
  struct Shared {
    std::mutex mutex;
    std::uint64_t generation = 0;  ///< counts the queries and their answers
    OperationId operation = 0;
    bool is_cancelled = false;

    void end() {
      const std::lock_guard lock(mutex);
      ++generation;
      operation = 0;
    }
  };

  Table* table_;
  std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
};

}  // namespace dht::client
