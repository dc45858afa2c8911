// leave_or_warn: what the destructor of a Node does while the node is a member beside others.
//
// Thread rule: called by the node's destructor.
#pragma once

#include <dht/node.h>

namespace dht::node {

/// Leaves the cluster if `options` ask for it. Logs a warning if the node still holds partitions afterwards.
/// `may_block` is false on a thread of the node's scheduler.
void leave_or_warn(Node& node, const NodeOptions& options, bool may_block);

}  // namespace dht::node
