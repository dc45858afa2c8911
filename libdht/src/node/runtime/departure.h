// What the destructor of a Node does while the node is a member beside others.
//
// Thread rule: the thread that destroys the node.
#pragma once

#include <dht/node.h>

namespace dht::node {

struct DepartingNode {
  bool is_durable = false;
  bool has_own_threads = false;
  bool may_block = false;  ///< false on a thread of the node's scheduler
};

/// Hands the node's partitions over, unless `options` forbid it. Logs a warning if the other members will see a crash.
void depart(Node& node, const NodeOptions& options, DepartingNode facts);

}  // namespace dht::node
