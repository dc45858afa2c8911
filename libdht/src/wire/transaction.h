// TransactionRef: names one attempt of a transaction over several partitions, in its messages and in its intents.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <tuple>

#include <dht/types.h>

#include "codec/fixed.h"

namespace dht::wire {

/// Random, and new for each attempt.
using TransactionId = std::uint64_t;

/// The first priority of a millisecond of cluster time.
constexpr std::uint64_t priority_at(std::uint64_t cluster_ms) noexcept { return cluster_ms << 16U; }

struct TransactionRef {
  TransactionId id = 0;
  PartitionId home = 0;        ///< the partition that decides
  std::uint64_t priority = 0;  ///< the time of the first attempt; unique among the transactions of the home

  /// An older transaction wounds a younger one that blocks it.
  bool is_older_than(const TransactionRef& other) const noexcept {
    return std::tie(priority, home) < std::tie(other.priority, other.home);
  }
  bool operator==(const TransactionRef&) const = default;
};

template <typename Out>
void put(Out& out, const TransactionRef& transaction) {
  out.put(transaction.id);
  out.put(transaction.home);
  out.put(transaction.priority);
}
inline TransactionRef get_transaction(FixedReader& in) {
  return {in.get<TransactionId>(), in.get<PartitionId>(), in.get<std::uint64_t>()};
}

}  // namespace dht::wire
