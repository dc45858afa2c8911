// find_cut: finds the stamps at which all partitions stood at one instant. It holds every node that is a primary, and
// then releases them. If each partition is confirmed exactly once, all of them stood still from the last answer to a
// hold until the first release. No clocks are compared.
//
// Thread rule: may be called from any thread.
#pragma once

#include "node/watch/watch_parts.h"

namespace dht::node {

/// `parts` must live as long as the strand runs tasks.
void find_cut(const WatchParts& parts, CutHandler handler);

}  // namespace dht::node
