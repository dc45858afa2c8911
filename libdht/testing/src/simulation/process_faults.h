// ProcessFaults: faults of processes and of their clocks.
//
// With one copy of each entry, a crash loses the member's entries. A crash that may cost the majority
// (crash_limits.h) is injected only with `Setting::may_lose_majority`.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <optional>

#include "crash_limits.h"
#include "dice.h"
#include "findings.h"
#include "lifecycle.h"
#include "planned_tasks.h"
#include "setting.h"
#include "trace.h"
#include "world.h"

namespace dht::testing::simulation {

class ProcessFaults {
 public:
  ProcessFaults(World& world, Findings& findings, Lifecycle& lifecycle, const CrashLimits& crash_limits,
                const Setting& setting, const Trace& trace, std::uint64_t seed);

  // Each returns false if the fault was not possible.

  bool crash(MemoryNetwork::Crash kind);
  bool crash(std::size_t place, MemoryNetwork::Crash kind);
  bool restart();
  /// Only if nodes have disks.
  bool power_cut();
  /// Like `power_cut`, but only in a cluster at rest, and a holder of each partition runs on.
  bool power_cut_with_survivors();
  bool crash_member(NodeId member);
  bool power_cut_at(const std::vector<std::size_t>& victims);
  /// Only if nodes have disks.
  bool restart_in_order();
  /// Starts a process at the place after a while. Returns false if there is no place.
  bool bring_back(std::optional<std::size_t> place);
  /// Stops a member and starts it at another address. Only if nodes have disks.
  bool move();
  bool pause();
  bool drift();
  bool set_wall_clock();

  /// Makes each clock run as fast or as slow as it may.
  void set_clocks_apart();

  /// Starts all nodes that have ended. Only if nodes have disks.
  void restart_all();
  /// Also drops the restarts that were planned.
  void resume_all();

 private:
  /// A running node that is not paused; often the leader.
  std::optional<std::size_t> draw_running();
  bool keeps_majority(std::size_t place);
  /// Returns true if the node may crash now, and records the cause if that may cost the majority.
  bool admit_crash(std::size_t place);
  void set_clock_rate(std::size_t place, std::int64_t rate);
  /// Half of the time draws an extreme rate: extremes reveal margins that are too small.
  std::int64_t draw_rate();
  void restart_after(Duration outage, std::size_t place);
  void restart(std::size_t place);

  World& world_;
  Findings& findings_;
  Lifecycle& lifecycle_;
  const CrashLimits& crash_limits_;
  const Setting setting_;
  const Trace& trace_;
  Dice dice_;
  PlannedTasks planned_;
};

}  // namespace dht::testing::simulation
