// describe_changes: describes for an operator what a new cluster map changes: nodes that join or leave, the leader, and
// the beginning and end of moves.
//
// Thread rule: plain functions.
#pragma once

#include <string>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/log.h>

namespace dht::cluster {

struct MapLogLine {
  LogLevel level = LogLevel::info;
  std::string line{};
};

/// Returns one event for each change from `before` to `after`, a later map of the same cluster. Leaves out joins and
/// leaves of `self` (this node), which are logged when they are complete.
std::vector<MapLogLine> describe_changes(const ClusterMap& before, const ClusterMap& after, NodeId self);

}  // namespace dht::cluster
