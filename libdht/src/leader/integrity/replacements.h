// Replacements: lets damaged members replace their data directories, one at a time.
//
// A member repeats its request until the answer is yes. The leader chooses a member that is replaceable
// (copy_faults.h), and removes its last copies in a map change that does nothing else. It says yes when that map is
// chosen, and all running members have reported since. A new leader needs no history, because it chooses nobody while a
// member is away, is joining, or gets copies.
//
// Thread rule: that of the Leader.
#pragma once

#include "leader/leader_context.h"
#include "map/map_change.h"

namespace dht::cluster {

class Replacements {
 public:
  explicit Replacements(Duration return_patience) noexcept : return_patience_(return_patience) {}

  /// See `wire::Call::replacement_obstacle`. `now_ms` is the cluster time.
  wire::Answer ask(const wire::Call& call, std::uint64_t now_ms, const LeaderContext& context,
                   bool are_copies_moving) const;
  /// Call this after all other changes.
  void choose(const LeaderContext& context, bool are_copies_moving, MapChange& change);

 private:
  bool is_any_member_in_transit(const LeaderContext& context) const;

  Duration return_patience_;
  NodeId chosen_;
  Instant due_at_{};  ///< the next step for `chosen_` needs reports from after this time
};

}  // namespace dht::cluster
