// The answers to `GET /dht/partitions` and `GET /dht/where`: the state of partitions, and the members that hold them.
//
// Thread rule: pure functions.
#pragma once

#include <string>

#include <dht/node.h>

namespace dhtd {

// `status` must have a map.

std::string partition_to_json(const dht::NodeStatus& status, dht::PartitionId partition);
std::string partitions_to_json(const dht::NodeStatus& status);

}  // namespace dhtd
