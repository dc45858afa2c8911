// WatchedGroups sends the bursts of OwnEvents to a cluster that loses no data, and watches their keys.
//
// Thread rule: that of the timeline. It may end before its cluster.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <system_error>

#include <dht/testing/cluster.h>
#include <dht/watch.h>

#include "../findings.h"
#include "../planned_tasks.h"
#include "own_events.h"

namespace dht::testing::simulation {

class WatchedGroups {
 public:
  /// The watch uses `watched`, the table of a node that runs in the end.
  WatchedGroups(Cluster& cluster, const KeyPartitions& partitions, Table& watched, std::uint64_t seed);

  void burst(Table& node, std::chrono::milliseconds deadline);
  /// Call this at rest, and outside of the timeline's tasks.
  void judge(Findings& findings);

 private:
  void read();
  void on_event(std::error_code error, WatchEvent event);

  Cluster& cluster_;
  const std::shared_ptr<OwnEvents> events_;  ///< handlers do nothing once it is destroyed
  PlannedTasks planned_;
  Watch watch_;
};

}  // namespace dht::testing::simulation
