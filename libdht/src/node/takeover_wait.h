// await_takeovers: waits until the new primaries of some partitions serve. A primary answers a read only then.
//
// Thread rule: call it on the strand.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "node/session/session.h"

namespace dht::node {

struct TakeoverParts {
  Scheduler& strand;
  OperationTable& operations;
  std::weak_ptr<ClusterSession> session;  ///< weak, because a posted task may outlive the node
  std::size_t most_in_flight = 1;
};

/// Posts `done` to the strand when each of `partitions` has answered or failed, by `deadline` at the latest.
void await_takeovers(TakeoverParts parts, std::vector<PartitionId> partitions, Instant deadline, Function<void()> done);

}  // namespace dht::node
