// TransactionPart: the steps of a transaction that belong to one partition. Each step uses one key, so the parts can
// run separately, and their results together are those of the whole. Only the push of a list move needs the result of
// another step, its pop. So the first part, the *home*, runs last.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/function.h>
#include <dht/transaction.h>
#include <dht/types.h>

namespace dht::base {

struct TransactionPart {
  PartitionId partition = 0;
  std::span<const TransactionStep> steps{};  ///< in their order
  std::span<const std::uint32_t> places{};   ///< the index of each step in the whole transaction

  /// Moves the results of these steps to their places. `whole.steps` must have its final size.
  void add_result(TransactionResult part, TransactionResult& whole) const;
  /// The result of the whole transaction if this part has failed.
  TransactionResult failure(const TransactionResult& part) const;
  /// True if a step pushes what another part pops. Only the home may do so.
  bool awaits_pop() const noexcept;
  /// These steps, with plain pushes of what the other parts have popped.
  OwnedSteps with_popped(const TransactionResult& whole) const;

 private:
  bool awaits_pop(std::size_t step) const noexcept;
};

class TransactionParts {
 public:
  /// The parts borrow the keys and values of `steps`, of which there is at least one.
  TransactionParts(std::span<const TransactionStep> steps, Function<PartitionId(std::string_view)> partition_of);
  TransactionParts(const TransactionParts&) = delete;
  TransactionParts& operator=(const TransactionParts&) = delete;

  /// The part of the first step comes first.
  std::span<const TransactionPart> get() const noexcept { return parts_; }
  std::size_t step_count() const noexcept { return steps_.size(); }
  /// False if a part exceeds `max_steps` or the bytes for one partition, or the whole exceeds the limits for several.
  bool are_within_limits(std::size_t max_steps) const noexcept;
  /// False if another part than the home awaits a pop.
  bool can_run_in_order() const noexcept;

 private:
  std::vector<TransactionStep> steps_;
  std::vector<std::uint32_t> places_;
  std::vector<TransactionPart> parts_;
};

inline std::size_t max_partition_steps(const ClusterMap& map) noexcept {
  return map.least_protocol >= kLargeTransactionsProtocol ? kMaxPartitionSteps : kMaxTransactionSteps;
}

}  // namespace dht::base
