// report_zones: tells whether a cluster would survive the loss of any one zone, and what would help.
//
// Thread rule: a pure function.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <dht/cluster_map.h>

namespace dht {

/// One zone. Members that are down count only in `down`.
struct ZoneStatus {
  std::string name{};
  std::uint32_t members = 0;
  std::uint32_t down = 0;
  std::uint32_t voters = 0;
  std::uint32_t several_copies = 0;     ///< the number of partitions that have more than one copy in this zone
  std::uint32_t all_copies = 0;         ///< the number of partitions that have copies only in this zone
  bool is_needed_for_majority = false;  ///< true if the other zones have no majority of the voters

  bool operator==(const ZoneStatus&) const = default;
};

struct ZoneReport {
  std::vector<ZoneStatus> zones{};    ///< in the order of their names
  bool survives_loss = false;         ///< true if the loss of any one zone loses no entry and needs no operator
  std::vector<std::string> advice{};  ///< sentences for an operator; empty if nothing would help
};

/// `map` must be sound (see `violation`). Looks at every partition.
ZoneReport report_zones(const ClusterMap& map);

}  // namespace dht
