// Batch: makes several changes to one partition, all of them or none.
//
// Changes are made one by one and can be undone until `commit`. An undo must not need memory. So the batch keeps
// replaced records until it is destroyed. It only marks erased records as doomed, and `commit` removes them.
//
// Thread rule: one call at a time, as for the partition that owns the index.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include <dht/storage.h>

#include "storage/expiry_tree.h"
#include "storage/index.h"
#include "storage/record.h"

namespace dht::storage {

/// No larger than StorageStatistics, because a node may have many thousands of empty partitions.
struct PartitionCounts {
  std::uint64_t bytes = 0;
  std::uint32_t entries = 0;
  std::uint32_t expiring = 0;
};

class Batch {
 public:
  /// Reserves the memory to undo at most `changes` calls of `make`. Throws std::bad_alloc.
  Batch(Index& index, ExpiryTree& expiring, PartitionCounts& statistics, std::size_t changes);
  /// Undoes all changes if `commit` was not called.
  ~Batch();
  Batch(const Batch&) = delete;
  Batch& operator=(const Batch&) = delete;

  /// Makes one change. After std::bad_alloc the caller must destroy the batch without `commit`.
  void make(const StorageChange& change);
  void commit() noexcept;

 private:
  struct Step {
    enum class Kind : std::uint8_t { inserted, replaced, doomed };
    Kind kind;
    Index::Position position;
    Record* record;       ///< the new or doomed record, owned by the index
    Record::Owner old{};  ///< the record before the change, if `kind` is `replaced`
  };

  void put(const StorageChange& change, Index::Position position, LeafSlot* slot);
  void take_back(Step& step) noexcept;
  /// Adds the record to the statistics and to the ExpiryTree.
  void count(Record& record) noexcept;
  void uncount(Record& record) noexcept;

  Index& index_;
  ExpiryTree& expiring_;
  PartitionCounts& statistics_;
  std::vector<Step> steps_;
  bool committed_ = false;
};

}  // namespace dht::storage
