// CopyGate: decides whether this node has room for the next piece of a copy. The leader plans by old reports, and nodes
// may share a disk, so the receiver has the last word.
//
// A learner checks each piece until writes wait for it. Above the level it refuses the stream, and the leader removes
// the learner. The node then drops a copy that it began empty. An old copy stays, because it may be the second holder
// of acknowledged writes. A copy can pass its level by less than one piece, because the storage's overhead is not
// counted.
//
// A copy is complete before the primary knows that, and on a slow connection any number of writes can pile up behind
// it. The primary marks these writes by setting `committed` to zero, so that the learner checks them, too. The learner
// takes all later writes, because the leader may have made it a backup. The first writes of a partition look marked, so
// a full learner may refuse them just after its promotion. That backup is then replaced, as after a broken stream.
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
  /// See `ReplicaRunner::has_spare_room`.
  bool has_spare_room(std::uint64_t bytes) const;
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
