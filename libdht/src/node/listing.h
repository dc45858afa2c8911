// Listing: one page of a listing of the whole table. It asks the partitions one after the other, and turns the place at
// which it ends into a cursor. Pure logic.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <optional>
#include <string>

#include <dht/cluster_map.h>

#include "request/list.h"

namespace dht::node {

/// A TableCursor has this many bits of a position.
inline constexpr unsigned kCursorPositionBits = 27;

class Listing {
 public:
  /// Nullopt if no listing has given the cursor. A cursor of another cluster means the beginning. If the prefix can be
  /// in `only` one partition, no other is asked.
  static std::optional<Listing> begin(const ClusterMap& map, TableCursor from, const ListOptions& options,
                                      std::optional<PartitionId> only);

  PartitionId partition() const noexcept { return partition_; }
  /// The request for `partition()`. It borrows the prefix.
  request::ListPartition next_request() const;
  /// Takes the answer. Returns the page if it is complete, or if it `is_late` for a further request.
  std::optional<TablePage> take(request::PartitionPage part, bool is_late);

 private:
  std::uint64_t mark_ = 0;  ///< a few bits that tell two clusters apart; their entries have different positions
  PartitionId partition_ = 0;
  PartitionId end_ = 0;  ///< the first partition that is not listed
  std::string prefix_;
  request::ListPartition whole_;  ///< has the position, and the limits of the whole page
  unsigned requests_ = 0;
  std::size_t bytes_ = 0;
  TablePage page_;
};

}  // namespace dht::node
