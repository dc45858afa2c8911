// measure_plans: the size of a cluster map, and how long it takes to encode, decode and plan it. No nodes run.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>

namespace dht::growth {

/// Times are medians, in microseconds of processor time.
struct Plans {
  std::size_t map_bytes = 0;
  double encode = 0;
  double decode = 0;  ///< includes the check that the map is valid
  double join = 0;    ///< planning the join of one node to a cluster with evenly spread partitions
  double leave = 0;
  double exchanges = 0;                ///< choosing them, for ten tags on each node with sizes by Zipf's law
  std::uint64_t copies_for_join = 0;   ///< copies that the plan makes
  std::uint64_t copies_for_leave = 0;  ///< the same
  std::uint64_t share = 0;             ///< copies per node after the join, rounded down
};

/// `nodes` >= 2 is the size before the join or the leave.
Plans measure_plans(std::size_t nodes, std::uint32_t partitions);

/// Microseconds of processor time for one plan.
struct ZonePlans {
  double join = 0;
  double loss = 0;  ///< after the loss of the first zone
};

/// Plans for a cluster in which `in_first_zone` nodes share a zone, and each other node is a zone of its own.
ZonePlans measure_zone_plans(std::size_t nodes, std::uint32_t partitions, std::size_t in_first_zone);

}  // namespace dht::growth
