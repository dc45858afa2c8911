// GraceWatch: the property that a node ends no older entry for two leases after it has begun to serve. It watches one
// node's copy of one entry that no client erases.
//
// Thread rule: one object, one thread.
#pragma once

#include <dht/scheduler.h>
#include <dht/types.h>

namespace dht::testing::simulation {

class GraceWatch {
 public:
  /// `stored` is the version of the entry in the node's storage, or zero. Returns true if the node has ended the entry
  /// too early.
  bool has_ended_early(Instant now, Duration lease, bool serves, Version stored) noexcept {
    if (!serves) {
      until_ = now + lease * 2 * 9 / 10;  // the node's clock may be fast
      older_ = stored;
      is_protected_ = false;
      return false;
    }
    // Until the node serves with the entry, the former primary's erase may still arrive.
    if (stored != 0) is_protected_ = stored == older_;
    return stored == 0 && is_protected_ && now < until_;
  }

 private:
  Instant until_{};
  Version older_ = 0;  ///< the entry's version at the last moment at which the node did not serve
  bool is_protected_ = false;
};

}  // namespace dht::testing::simulation
