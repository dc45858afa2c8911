// ChangeIndex: remembers which keys the newest changes of a partition have touched, in four bytes for each key. So a
// member that returns is sent only these entries, and neither side reads the rest of the partition.
//
// A key is remembered by the first 31 bits of its scan position. Keys that share these bits are sent together.
//
// Thread rule: guarded by the replica's lock. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/ring_queue.h"
#include "model/scan_order.h"
#include "wire/replication.h"

namespace dht::replica {

class ChangeIndex {
 public:
  /// Remembers at most `max_keys` keys. `scan_seed` must be that of the partition's storage.
  explicit ChangeIndex(std::size_t max_keys = 0, std::uint64_t scan_seed = 0) noexcept
      : max_keys_(max_keys), order_(scan_seed) {}

  /// Adds one change of the history. The caller must leave none out.
  template <typename Changes>
  void add(const Changes& changes) {
    if (max_keys_ == 0) return;
    bool is_first = true;
    for (const StorageChange& change : changes) {
      push(order_(change.key), is_first);
      is_first = false;
    }
    if (is_first) push(0, true);  // a change without keys counts, too
  }
  void clear() noexcept { items_.clear(); }

  /// Returns ascending, disjoint ranges that contain every key of the newest `count` changes. Returns nullopt if some
  /// of these keys are forgotten.
  std::optional<std::vector<wire::ScanRange>> ranges_of_last(std::uint64_t count) const;

 private:
  void push(ScanCursor position, bool is_first_of_change);

  std::size_t max_keys_;
  base::ScanOrder order_;
  base::RingQueue<std::uint32_t> items_;  ///< the lowest bit marks the first key of a change
};

}  // namespace dht::replica
