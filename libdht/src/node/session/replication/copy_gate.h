// CopyGate: decides whether this node has room for the next piece of a copy. The leader plans by old reports, and nodes
// may share a disk, so the receiver has the last word.
//
// Thread rule: all methods may be called from any thread. `admits` runs under the slot's lock.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include <dht/membership.h>

#include "node/runtime/memory_limit.h"
#include "node/session/table/partition_table.h"

namespace dht::node {

class CopyGate {
 public:
  CopyGate(const PartitionTable& table, const MemoryLimit& memory, Membership& membership)
      : table_(table), memory_(memory), membership_(membership) {}

  /// False if the learner must end its copy. Call it just before the changes are stored, because pieces that
  /// wait for the storage are not among its used bytes.
  bool admits(const replica::PartitionCopy& copy, const wire::Changes& changes);
  /// See `CopyReport::given_up`.
  std::uint64_t given_up() const noexcept { return given_up_; }

 private:
  bool may_blame_old_map(Revision since, Revision known);

  const PartitionTable& table_;
  const MemoryLimit& memory_;
  Membership& membership_;
  std::atomic<std::uint64_t> given_up_ = 0;
  std::atomic<Revision> awaited_map_ = 0;  ///< the map that was missing when the last copy was ended, or zero
};

/// Sets the fields of `report` that describe the held copies.
void summarize_sizes(std::vector<PartitionSize> held, CopyReport& report);

}  // namespace dht::node
