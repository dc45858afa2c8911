// The answers to `GET /dht/partitions` and `GET /dht/where`: the state of partitions, and the members that hold them.
//
// Thread rule: pure functions.
#pragma once

#include <optional>
#include <string>

#include <dht/node.h>

#include "base/old_intent.h"

namespace dhtd {

// `status` must have a map.

/// `intent` has locked the key in question.
std::string partition_to_json(const dht::NodeStatus& status, dht::PartitionId partition,
                              const std::optional<dht::base::OldIntent>& intent);
std::string partitions_to_json(const dht::NodeStatus& status);

}  // namespace dhtd
