// RoomPlan: the parameters of a room run, drawn from its seed.
//
// Thread rule: plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "../setting.h"
#include "finite_store.h"

namespace dht::testing::simulation {

struct RoomPlan {
  Setting setting{};
  // By place. The places from `Setting::places` on have ample room, and are for the end of the run.
  std::vector<FiniteStore> stores{};
  std::vector<std::uint32_t> weights{};

  std::size_t value_bytes = 0;
  std::size_t spread_entries = 0;  ///< in all partitions
  std::size_t large_entries = 0;   ///< in the large partition
  std::size_t fill_percent = 0;    ///< of a usual member, before the faults
  unsigned break_percent = 0;      ///< how often a chunk of a copy breaks its connection
  /// In a skew run the large entries have this many tags, with sizes by Zipf's law. Zero in a room run.
  std::size_t tags = 0;
  bool has_limits = true;  ///< false: all stores have ample room

  Duration lease() const { return *setting.node.lease; }
  /// No store is smaller, so each can hold all partitions after the large entries are erased.
  std::uint64_t least_limit_bytes() const { return 12 * value_bytes; }
};

/// `nodes` is as in SimulationOptions.
RoomPlan draw_room_plan(Dice& dice, std::size_t nodes);
RoomPlan draw_skew_plan(Dice& dice, std::size_t nodes);
std::string describe(const RoomPlan& plan);

}  // namespace dht::testing::simulation
