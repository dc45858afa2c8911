// LivenessPlan: the parameters of a liveness run, drawn from its seed.
//
// Thread rule: plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include <dht/testing/simulation.h>

#include "dice.h"
#include "setting.h"

namespace dht::testing::simulation {

enum class LaterCrash : std::uint8_t {
  none,
  sick_member,
  other_member,  ///< after the copies are restored, and only if a healthy majority is left
};

struct LivenessPlan {
  Setting setting{};
  std::set<std::size_t> in_memory{};  ///< the places without a disk
  FrozenFault fault = FrozenFault::none;
  LaterCrash crash = LaterCrash::none;
  bool has_busy_past = false;  ///< all disks are busy until shortly before the fault, so timeouts are still stretched

  Duration lease() const { return *setting.node.lease; }
  Duration longest_lag() const { return setting.has_two_loops ? lease() / 160 : Duration{0}; }
  /// The longest time for a message and its answer, with a sync at each end.
  Duration round_trip() const { return (setting.network.latency_max + setting.sync_delay_max + longest_lag()) * 2; }
  /// The true time that `count` leases and a few messages may take, by the slowest clock.
  Duration allowance(int count) const {
    return lease() * count + lease() * count / 1'000'000 * setting.drift + round_trip() * 10;
  }
};

LivenessPlan draw_liveness_plan(Dice& dice, const SimulationOptions& options, bool has_default_sizes);
std::string describe(const LivenessPlan& plan);

}  // namespace dht::testing::simulation
