// SuspectCopies: follows this node's suspect copies until none is left. The leader decides on them
// (leader/suspect_partitions.h).
//
// Thread rule: on the strand.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "node/session/table/partition_table.h"

namespace dht::node {

class SuspectCopies {
 public:
  SuspectCopies(PartitionTable& table, Storage& storage) : table_(table), storage_(storage) {}

  /// Call this for each answer of a leader. Under a leader that knows no suspect copies, they would wait for ever.
  void on_view(const MembershipView& view) {
    if (!may_exist_) return;
    if (!since_ && table_.holds_lease(table_.now())) since_ = table_.now();
    may_exist_ = false;
    table_.for_each_slot([&, map = table_.map()](PartitionId partition, PartitionSlot& slot) {
      if (slot.replica && !view.scrub_request) slot.replica->set_suspect(false);
      // An old copy serves only after a catch-up, or after a force-removal, which accepts any loss.
      const PartitionRecord& record = map->partitions[partition];
      const bool may_count = !since_ || record.is_held_by(table_.self()) || record.has_learner(table_.self());
      if (may_count && slot.replica && slot.replica->is_suspect()) may_exist_ = true;
    });
    if (!may_exist_) storage_.note_copies_compared();
  }
  std::uint64_t waited_ms() const {
    const Duration waited = since_ ? table_.now() - *since_ : Duration{0};
    return may_exist_ ? 1 + static_cast<std::uint64_t>(waited / std::chrono::milliseconds(1)) : 0;
  }

 private:
  PartitionTable& table_;
  Storage& storage_;
  bool may_exist_ = storage_.may_have_lost_writes();
  std::optional<Instant> since_;
};

}  // namespace dht::node
