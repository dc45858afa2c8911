// MovedRecords: the old blocks of records that were moved, until there are enough to free them together.
//
// When the sizes of values change, the entries that stay in use are scattered over pages that the allocator cannot use
// for other sizes. So a cache moves these entries to new blocks, which the allocator takes from few pages. A block that
// was freed at once would be the next one that the allocator hands out, and nothing would be gained.
//
// Thread rule: may be used from any thread.
#pragma once

#include <cstddef>
#include <mutex>
#include <utility>
#include <vector>

#include "storage/record.h"

namespace dht::storage {

class MovedRecords {
 public:
  /// A larger record has pages of its own.
  static constexpr std::size_t kLargestMovedBytes = 4096;

  void add(Record::Owner record) {
    std::vector<Record::Owner> freed;
    const std::lock_guard lock(mutex_);
    bytes_ += record->memory_bytes();
    records_.push_back(std::move(record));
    if (bytes_ < kFreedTogetherBytes && records_.size() < kFreedTogether) return;
    freed.swap(records_);
    bytes_ = 0;
  }

 private:
  static constexpr std::size_t kFreedTogether = 4096;
  static constexpr std::size_t kFreedTogetherBytes = std::size_t{2} << 20;

  std::mutex mutex_;
  std::vector<Record::Owner> records_;
  std::size_t bytes_ = 0;
};

}  // namespace dht::storage
