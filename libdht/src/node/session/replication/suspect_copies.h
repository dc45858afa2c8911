// SuspectCopies: follows this node's suspect and uncompared copies until none is left. The leader decides on them
// (leader/integrity/suspect_partitions.h).
//
// Thread rule: on the strand.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "node/session/table/partition_table.h"

namespace dht::node {

class SuspectCopies {
 public:
  SuspectCopies(PartitionTable& table, Storage& storage) : table_(table), storage_(storage) {}

  /// Call this after a restart, before the first `mark`, if a leader decides on the copies.
  void begin();
  /// For a stored copy.
  void mark(Replica& replica) const;
  /// True while a copy that the map expects here may be missing because the disk has lost it.
  bool may_lack_copies() const noexcept { return pending_check_ != replica::PendingCheck::none; }
  /// Call this for each answer of a leader. Under a leader that does not know such copies, they would wait for ever.
  void on_view(const MembershipView& view);
  /// See `RetainedCopy::is_sound`.
  bool is_sound(const Replica& old_copy) const;
  /// See `NodeReport::suspect_for_ms`.
  std::uint64_t waited_ms() const;

 private:
  /// While this is true, the storage remembers the doubt for the next process.
  bool has_doubt() const noexcept { return may_exist_ || !uncompared_old_copies_.empty(); }
  void compare(const MembershipView& view);
  bool is_old_copy(const PartitionRecord& record) const;
  void update(Replica& replica, const PartitionRecord& record, const MembershipView& view,
              ReplicaActions& effects) const;

  PartitionTable& table_;
  Storage& storage_;
  bool may_exist_ = storage_.may_have_lost_writes() || storage_.stopped_uncleanly();
  /// Old copies of short partitions that were never compared. They must not take over
  /// (leader/integrity/eligible_copies.h).
  std::set<PartitionId> uncompared_old_copies_;
  bool are_suspect_ = false;
  replica::PendingCheck pending_check_ = replica::PendingCheck::none;
  std::optional<Instant> since_;
};

}  // namespace dht::node
