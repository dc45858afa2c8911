// WholeNodes: a cluster of real nodes on virtual time, idle and while one more node joins. Only the clock and the
// network are simulated.
//
// Thread rule: one thread only.
#pragma once

#include <cstdint>

#include <dht/scheduler.h>
#include <dht/testing/cluster.h>

#include "traffic.h"

namespace dht::growth {

struct Rest {
  Duration time{0};
  Traffic traffic{};
};

struct Join {
  Duration time{0};           ///< until the join returns: partitions are spread evenly, and every member knows it
  std::uint64_t changes = 0;  ///< changes of the map
  std::uint64_t copies = 0;   ///< learners that were added, which is the number of copies made
  std::uint64_t ideal = 0;    ///< the newcomer's share of all copies, rounded down
  Traffic traffic{};
  double processor_seconds = 0;  ///< all nodes, network and clock together
};

class WholeNodes {
 public:
  /// All nodes join a founder at the same time, and then the founder leaves. The founder has no limit of simultaneous
  /// moves, because spreading many partitions would take long with the usual limit. The leader after it has the usual
  /// limit.
  WholeNodes(std::size_t nodes, std::uint32_t partitions, bool is_durable);

  /// Measures the idle cluster for this time.
  Rest rest(Duration time);
  Join join_one_more();

  ClusterMapPtr map();

 private:
  std::size_t add_node();
  void wait_for(const testing::PendingStatus& pending);
  void count(Traffic& traffic);

  testing::Cluster cluster_;
};

}  // namespace dht::growth
