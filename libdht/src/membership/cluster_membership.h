// make_cluster_membership: makes the default membership of a Node, for a cluster with a leader.
//
// Thread rule: see dht/membership.h.
#pragma once

#include <memory>

#include <dht/membership.h>

#include "membership/local_member.h"

namespace dht::cluster {

class StoredMapMembership : public Membership {
 public:
  /// Calls `then` on the node's strand when each map that the node has got so far is on disk, or a newer one. Never
  /// calls it if the membership ends first. Call this only after `start`.
  virtual void when_map_is_stored(Function<void()> then) = 0;
};

/// The node continues with `options.past`. If that is not set, the node founds a cluster of one. `scheduler` and
/// `transport` must outlive the result.
std::unique_ptr<StoredMapMembership> make_cluster_membership(MemberOptions options, Scheduler& scheduler,
                                                             Transport& transport);

}  // namespace dht::cluster
