// SessionHost: the node, as the classes of a session see it.
//
// Thread rule: may be called from any thread, and outlives the session.
#pragma once

#include <dht/scheduler.h>

#include "request/hold.h"

namespace dht::node {

class SessionHost {
 public:
  /// Routes an operation in the node's current session, which may have replaced the caller's.
  virtual void route_in_current_session(OperationId id) = 0;
  /// The same in the session of `cluster`, if the node still has it.
  virtual void route_in(ClusterId cluster, OperationId id) = 0;
  /// Makes the node call `ClusterSession::tick` soon.
  virtual void wake_housekeeping() = 0;
  /// Makes the node call `Evictor::evict` soon, and regularly until no member must evict.
  virtual void wake_eviction() = 0;
  /// Makes the node call `CopySender::give_chunk` soon.
  virtual void wake_copies() = 0;
  /// Makes the node call `ReadGrants::run` soon, and again when that asks for it.
  virtual void wake_read_grants() = 0;
  /// Tells the node that it may have gained or lost a partition.
  virtual void wake_placement() = 0;
  /// True if a fixed rate holds the copies back.
  virtual bool limits_copies(Instant now) const = 0;
  /// Makes the node call `PartitionHold::handle` on the strand, if it is still in `cluster`.
  virtual void hold(ClusterId cluster, request::Hold hold, request::Handler<request::Hold> handler) = 0;

 protected:
  ~SessionHost() = default;
};

}  // namespace dht::node
