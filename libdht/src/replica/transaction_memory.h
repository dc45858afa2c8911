// TransactionMemory: counts the values that transactions keep at the primaries of one node: in intents, in changes that
// are not committed yet, and while they wait for further reads. A home sends all prepares before it has a vote, so only
// the participants can refuse a transaction before it has taken their memory.
//
// Thread rule: all methods may be called from any thread. Use a Reservation on one thread at a time.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <unordered_map>
#include <utility>

#include <dht/error.h>

#include "base/accounting/request_memory.h"
#include "base/mutex.h"
#include "wire/transaction.h"

namespace dht::replica {

class TransactionMemory {
 public:
  /// Empty for a transaction in one partition.
  using Id = std::optional<wire::TransactionId>;

  /// The destructor releases the memory.
  class Reservation {
   public:
    Reservation() = default;
    Reservation(Reservation&& other) noexcept
        : owner_(std::exchange(other.owner_, nullptr)), id_(other.id_), bytes_(other.bytes_) {}
    Reservation& operator=(Reservation&& other) noexcept {
      std::swap(owner_, other.owner_);
      std::swap(id_, other.id_);
      std::swap(bytes_, other.bytes_);
      return *this;
    }
    Reservation(const Reservation&) = delete;
    Reservation& operator=(const Reservation&) = delete;
    ~Reservation() {
      if (owner_ != nullptr) owner_->release(id_, bytes_);
    }

    explicit operator bool() const noexcept { return owner_ != nullptr; }

   private:
    friend class TransactionMemory;
    Reservation(TransactionMemory& owner, Id id, std::size_t bytes) noexcept : owner_(&owner), id_(id), bytes_(bytes) {}

    TransactionMemory* owner_ = nullptr;
    Id id_;
    std::size_t bytes_ = 0;
  };

  /// The values may use the part of `budget` that its requests leave free. `budget` must outlive this object.
  explicit TransactionMemory(const RequestMemory& budget) noexcept : budget_(budget) {}

  /// Fails with Errc::too_large if the reservations of this transaction would exceed base::kMaxTotalTouchedBytes, and
  /// with Errc::overloaded if the budget is used up. A transaction may exceed the budget if it is small, or if no other
  /// large one has a reservation. So each transaction within the limits can succeed, whatever the budget is.
  std::expected<Reservation, Errc> take(Id id, std::size_t bytes);

 private:
  void release(Id id, std::size_t bytes) noexcept;
  void change_total(std::size_t before, std::size_t after) noexcept DHT_REQUIRES(mutex_);

  const RequestMemory& budget_;
  base::Mutex mutex_;
  std::unordered_map<wire::TransactionId, std::size_t> totals_ DHT_GUARDED_BY(mutex_);
  std::size_t large_bytes_ DHT_GUARDED_BY(mutex_) = 0;  ///< of the transactions above kSmallRequestBytes
};

/// Returns a handler that keeps `memory` for as long as it exists.
template <typename Handler>
Handler with_reservation(TransactionMemory::Reservation memory, Handler handler) {
  if (!memory) return handler;
  return [memory = std::move(memory), inner = std::move(handler)]<typename... Results>(Results&&... results) mutable {
    inner(std::forward<Results>(results)...);
  };
}

}  // namespace dht::replica
