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
#include "node/session/partition_table.h"

namespace dht::node {

class CopyGate {
 public:
  CopyGate(const PartitionTable& table, const MemoryLimit& memory, Membership& membership)
      : table_(table), memory_(memory), membership_(membership) {}

  /// False if the learner must end its copy. A complete copy takes every piece, because writes wait for it.
  bool admits(const Replica& replica, const wire::StreamPiece& piece) {
    return replica.is_complete() || admits_to_partial_copy(replica, piece);
  }
  /// See `CopyReport::given_up`.
  std::uint64_t given_up() const noexcept { return given_up_; }

 private:
  bool admits_to_partial_copy(const Replica& replica, const wire::StreamPiece& piece);
  cluster::CopyPurpose purpose_of(const Replica& replica) const;

  const PartitionTable& table_;
  const MemoryLimit& memory_;
  Membership& membership_;
  std::atomic<std::uint64_t> given_up_ = 0;
};

/// Sets the fields of `report` that describe the held copies.
void summarize_sizes(std::vector<PartitionSize> held, CopyReport& report);

}  // namespace dht::node
