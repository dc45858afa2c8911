// Setting: the parameters of one run, drawn from its seed. The ranges are wide, so that runs differ in kind: a fast or
// a slow network, short or long timers, many faults or few, one kind of fault or all.
//
// Thread rule: plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include <dht/node.h>
#include <dht/testing/faults.h>
#include <dht/testing/memory_network.h>

#include "dice.h"

namespace dht::testing::simulation {

struct Setting {
  std::size_t first_members = 1;
  std::size_t places = 1;            ///< the largest number of nodes, members or not
  std::vector<std::size_t> zones{};  ///< see `zone_of`; empty if each place is a zone of its own
  NodeOptions node{};
  MemoryNetworkOptions network{};
  Duration storage_delay{0};  ///< the least time that a storage call takes
  Duration storage_delay_max{0};
  bool durable = false;       ///< nodes keep what they have on disk
  bool group_commit = false;  ///< see DiskTimes
  Duration sync_delay{0};
  Duration sync_delay_max{0};
  std::int64_t drift = 0;  ///< millionths that a clock gains or loses at most

  bool has_two_loops = false;      ///< see LaggingLoops
  bool has_tcp_backoff = false;    ///< see tcp_backoff.h
  bool has_default_sizes = false;  ///< see RunSizes::defaults
  bool is_upgraded = false;        ///< the cluster begins with protocol version 6, and an operator raises it
  bool may_lose_majority = false;  ///< members in memory also crash beyond the CrashLimits
  bool is_liveness = false;        ///< a liveness or room run, which uses no field from `faults` to `ballast`

  FaultSet faults{};
  bool moves = false;  ///< the run is about moves: nodes come and go, and few keys are written all the time
  bool duels = false;  ///< the run is about leases: many faults around them, and few others
  /// Above 1 the run is about the minimum of copies: several members are absent at once, and one less than this number
  /// lose their disks, often while a partition is short.
  std::uint32_t first_minimum = 1;
  Duration duration{0};        ///< how long faults are injected
  Duration pace{0};            ///< between two faults, on average
  unsigned chase_percent = 0;  ///< how often a fault comes right after a new map
  unsigned haste_percent = 0;  ///< how often an operator gives up a node as soon as a map calls it down

  std::size_t clients = 1;
  std::size_t hot_keys = 1;
  Duration rest{0};                       ///< of a client between two operations, on average
  std::chrono::milliseconds deadline{0};  ///< of an operation
  bool ballast = false;                   ///< large entries, so that a partition is copied in several pieces

  std::size_t zone_of(std::size_t place) const { return zones.empty() ? place : zones[place % zones.size()]; }
  /// A large cluster is formed by simultaneous joins, and is observed less closely.
  bool is_large() const noexcept { return first_members > 12; }
};

/// `nodes` is as in SimulationOptions.
Setting draw_setting(Dice& dice, FaultSet allowed, std::size_t nodes = 0, bool has_default_sizes = false);
/// Gives the nodes the partitions, timers and limits of a default NodeOptions.
void use_default_sizes(Setting& setting);
void draw_zones(Setting& setting, Dice& dice);
std::string describe(const Setting& setting);

}  // namespace dht::testing::simulation
