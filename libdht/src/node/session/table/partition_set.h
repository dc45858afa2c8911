// PartitionSet: the partitions that a regular task must visit, so that the task need not lock all slots.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <atomic>
#include <bit>
#include <cstdint>
#include <vector>

#include <dht/types.h>

namespace dht::node {

class PartitionSet {
 public:
  explicit PartitionSet(PartitionId partitions) : words_((partitions + kWordBits - 1) / kWordBits) {}

  /// Writes no shared memory if the partition is in the set already.
  void add(PartitionId partition) noexcept {
    std::atomic<std::uint64_t>& word = words_[partition / kWordBits];
    const std::uint64_t bit = std::uint64_t{1} << (partition % kWordBits);
    if ((word.load() & bit) == 0) word.fetch_or(bit);
  }

  /// Removes each partition and then calls `visit(partition)`, in ascending order. `visit` may add it again.
  template <typename Visit>
  void take_each(Visit visit) {
    PartitionId first = 0;
    for (std::atomic<std::uint64_t>& word : words_) {
      for (std::uint64_t bits = word.load() != 0 ? word.exchange(0) : 0; bits != 0; bits &= bits - 1)
        visit(first + static_cast<PartitionId>(std::countr_zero(bits)));
      first += kWordBits;
    }
  }

 private:
  static constexpr PartitionId kWordBits = 64;

  std::vector<std::atomic<std::uint64_t>> words_;
};

}  // namespace dht::node
