#include "replica/transaction_memory.h"

#include "model/transaction_cost.h"

namespace dht::replica {
namespace {

/// A part of up to this size costs about as much as its request, which is counted already.
constexpr std::size_t kUncountedPartBytes = 1024;

constexpr std::size_t bytes_if_large(std::size_t total) noexcept { return total > kSmallRequestBytes ? total : 0; }

}  // namespace

std::expected<TransactionMemory::Reservation, Errc> TransactionMemory::take(Id id, std::size_t bytes) {
  if (bytes <= (id ? kUncountedPartBytes : kSmallRequestBytes)) return Reservation();
  const base::Lock lock(mutex_);
  const auto known = id ? totals_.find(*id) : totals_.end();
  const std::size_t before = known == totals_.end() ? 0 : known->second;
  const std::size_t after = before + bytes;
  if (id && after > base::kMaxTotalTouchedBytes) return std::unexpected(Errc::too_large);

  const std::size_t of_others = large_bytes_ - bytes_if_large(before);
  const bool fits = budget_.used_bytes() + of_others + after <= budget_.limit_bytes();
  if (!fits && of_others != 0 && after > kSmallRequestBytes) return std::unexpected(Errc::overloaded);

  if (id) totals_[*id] = after;
  change_total(before, after);
  return Reservation(*this, id, bytes);
}

void TransactionMemory::release(Id id, std::size_t bytes) noexcept {
  const base::Lock lock(mutex_);
  if (!id) return change_total(bytes, 0);
  const auto total = totals_.find(*id);
  change_total(total->second, total->second - bytes);
  total->second -= bytes;
  if (total->second == 0) totals_.erase(total);
}

void TransactionMemory::change_total(std::size_t before, std::size_t after) noexcept {
  large_bytes_ -= bytes_if_large(before);
  large_bytes_ += bytes_if_large(after);
}

}  // namespace dht::replica
