// RoomOutlook: what the leader tells all members about room: whether the loss of any one member or zone would fit, and
// how much a joining node may still bring.
//
// The entries of a joining node are ordinary writes, which a backup cannot refuse. So the leader tells all members the
// least room that any member has, and the primaries share it until the next heartbeat. The joining node repeats a
// refused batch for two leases, and then gives up. The leader refuses the join at once only if the entries would not
// fit even if they replaced all others.
//
// Thread rule: that of the Leader.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <dht/space.h>

#include "leader/leader_context.h"

namespace dht::cluster {

/// What exchanges of copies (plan/exchanges.h) can do for a member that refuses puts.
enum class ExchangeState : std::uint8_t { off, exhausted, may_relieve };

class RoomOutlook {
 public:
  /// Call this at each tick. The warnings need a pass over all partitions, so they are renewed less often.
  void update(const LeaderContext& context, ExchangeState exchanges);
  /// Takes a lower figure at once.
  void note_report(const NodeReport& report);

  const std::vector<Warning>& warnings() const noexcept { return warnings_; }
  /// See `MembershipView::least_room_bytes`.
  std::optional<std::uint64_t> least_room_bytes() const noexcept { return least_room_bytes_; }

 private:
  std::vector<Warning> warnings_;
  std::optional<std::uint64_t> least_room_bytes_;
  Instant next_survey_{Duration::min()};
};

}  // namespace dht::cluster
