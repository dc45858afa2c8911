// FaultSchedule decides which fault comes when: at random times and, in some runs, right after a new map, while the
// protocols carry out a change.
//
// Thread rule: that of the timeline.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "dice.h"
#include "disk_delays.h"
#include "disk_faults.h"
#include "lease_faults.h"
#include "lifecycle.h"
#include "network_faults.h"
#include "operator.h"
#include "planned_tasks.h"
#include "process_faults.h"
#include "setting.h"
#include "transactions/step_trap.h"

namespace dht::testing::simulation {

class FaultSchedule {
 public:
  FaultSchedule(World& world, Findings& findings, Lifecycle& lifecycle, Operator& an_operator,
                const CrashLimits& crash_limits, const Setting& setting, const Trace& trace, std::uint64_t seed);

  void start();
  /// Stops injecting faults, and heals what can be healed.
  void heal();
  void on_new_map();
  /// Takes each frame just before its delivery.
  void see(const Address& from, const Address& to, Lane lane, Frame frame);
  /// `listener` is called when a fault waits for a transaction.
  void on_trap(Function<void()> listener) { on_trap_ = std::move(listener); }
  FaultCounts& counts() noexcept { return counts_; }

 private:
  void strike_later();
  void strike();
  /// Soon lets an operator give up a member that the newest map calls down.
  void give_up_soon();
  /// Returns false if the fault is not possible now.
  bool inject(Fault fault);
  bool lose_disk(std::optional<NodeId> member);
  bool put_back_directory();
  /// Soon takes the data from the primary of a short partition.
  void strike_short_partition();
  void set_trap();
  bool zone_outage();
  bool join();
  bool leave();

  World& world_;
  Findings& findings_;
  Lifecycle& lifecycle_;
  Operator& operator_;
  const Setting setting_;
  const Trace& trace_;
  Dice dice_;
  PlannedTasks planned_;
  NetworkFaults network_;
  ProcessFaults processes_;
  LeaseFaults leases_;
  DiskFaults disks_;
  DiskDelays disk_delays_;
  StepTrap trap_;
  Function<void()> on_trap_ = [] {};
  std::vector<Fault> urn_;  ///< has each fault as often as its weight says
  bool running_ = false;
  FaultCounts counts_;
};

}  // namespace dht::testing::simulation
