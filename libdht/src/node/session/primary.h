// Primary: a replica that serves at this moment. `with_primary` is the only way from a request to a replica, whether
// the request comes straight from a client, has waited, or comes from a peer.
//
// Thread rule: a Primary exists only under the lock of its slot.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "node/session/partition_table.h"
#include "wire/transaction.h"

namespace dht::node {

/// A TableCursor has this many bits of a position.
inline constexpr unsigned kCursorPositionBits = 27;

using PageHandler = Function<void(std::error_code, wire::PartitionPage)>;

class Primary {
 public:
  Primary(PartitionTable& table, PartitionSlot& slot, Instant now, ReplicaActions& effects)
      : table_(table), slot_(slot), now_(now), effects_(effects) {}

  Instant now() const noexcept { return now_; }
  Revision revision() const noexcept { return slot_.revision; }

  // These three return the outcome, and leave `handler` untouched. Or they return nullopt, and call `handler` later.
  std::optional<replica::ReadOutcome> get(std::string_view key, std::optional<Version> changed_from, Duration wait,
                                          GetHandler& handler);
  std::optional<replica::WriteOutcome> write(const WriteRequest& request, const WriteOptions& options,
                                             WriteHandler& handler);
  std::optional<replica::TransactionOutcome> transact(std::span<const TransactionStep> steps,
                                                      TransactionHandler& handler);
  /// If there is an outcome, passes it to `handler` after the unlock.
  template <typename Handler, typename Outcome>
  void answer(Handler& handler, std::optional<Outcome> outcome) {
    effects_.answer(handler, std::move(outcome));
  }

  // These call their handlers after the unlock.
  void list(const wire::ListRequest& request, PageHandler handler);
  void poll(const wire::PollRequest& request, replica::PollHandler handler) {
    const std::uint64_t new_feed_id = request.feed == 0 ? table_.parts().scheduler.random() | 1U : 0;
    slot_.replica->poll(request, slot_.revision, table_.parts().membership.cluster_time(now_), new_feed_id,
                        std::move(handler), effects_);
  }
  void merge(wire::MergeBatch batch, replica::DoneHandler handler) {
    slot_.replica->merge(std::move(batch), table_.operation_time(now_), std::move(handler), effects_);
  }
  void drop_copies(ClusterId cluster, replica::DoneHandler handler) {
    slot_.replica->drop_copies(cluster, std::move(handler), effects_);
  }

 private:
  /// True if this node and the backups have memory for a client's write.
  bool has_room(std::uint64_t added_bytes) const;
  /// Returns `write()`, and sets `ReplicaActions::grown_bytes`. `added_bytes` ignores the entries that are replaced.
  template <typename Write>
  auto measure_growth(std::uint64_t added_bytes, Write write);
  void scan_for_page(const wire::ListRequest& request, std::size_t scan_bytes, PageHandler handler);

  PartitionTable& table_;
  PartitionSlot& slot_;
  const Instant now_;
  ReplicaActions& effects_;
};

/// If this node serves the partition, calls `serve(primary)`, carries out the effects and returns true. Otherwise calls
/// `otherwise(slot)`. Both run under the slot's lock.
template <typename Serve, typename Otherwise>
bool with_primary(PartitionTable& table, PartitionId partition, Serve serve, Otherwise otherwise) {
  ReplicaActions effects;
  const bool is_served = table.with_slot(partition, [&](PartitionSlot& slot) {
    const Instant now = table.parts().scheduler.now();
    if (table.is_retired() || !table.serves(slot, now)) {
      otherwise(slot);
      return false;
    }
    Primary primary(table, slot, now, effects);
    serve(primary);
    table.before_unlock(slot, effects);
    return true;
  });
  if (is_served) table.after_unlock(partition, effects);
  return is_served;
}

}  // namespace dht::node
