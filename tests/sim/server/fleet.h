// Fleet: the simulator's World with a Server in each process, and the faults of these processes. No fault may lose
// acknowledged writes.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "messages.h"
#include "observations.h"
#include "simulation/log_watch.h"
#include "simulation/network_faults.h"
#include "simulation/storage_watch.h"
#include "simulation/world.h"

namespace sim::server {

class Server;

/// The faults that a Fleet knows.
dht::testing::FaultSet fleet_faults();

class Fleet {
 public:
  using Setting = dht::testing::simulation::Setting;

  /// With `runs_by_slot`, the servers have --redis-exec by-slot.
  Fleet(const Setting& setting, bool runs_by_slot, const dht::testing::SimulationOptions& options, Observations& seen,
        std::uint64_t seed);

  void inject_faults();
  Duration time_of_faults() const noexcept { return setting_.duration + (has_long_faults_ ? 15s : 2s); }
  /// Ends the faults of the network. The others end by themselves.
  void heal();
  /// Crashes the node, and restarts it after `downtime`. Returns false if the run has no such fault, or cannot bear it.
  bool crash_for(std::size_t place, Duration downtime);
  /// Why the cluster is not at rest.
  std::optional<std::string> unrest();
  /// Call this at rest: awaits the end of all garbage, and checks the trees of each copy.
  void check_trees();
  /// Call this before the clients are destroyed.
  void end_all();

  dht::testing::Cluster& cluster() noexcept { return world_.cluster(); }
  const Setting& setting() const noexcept { return setting_; }
  bool runs_by_slot() const noexcept { return runs_by_slot_; }
  const Trace& trace() const noexcept { return trace_; }
  const dht::testing::FaultCounts& counts() const noexcept { return counts_; }
  /// How many processes have crashed.
  std::size_t crashes() const noexcept { return crashes_; }
  bool has_crashed_since(std::size_t place, Instant time) const;
  bool has_lasting_pressure() const noexcept { return has_lasting_pressure_; }
  /// The deadline of a request, as in guarantees.md.
  Duration deadline(Protocol protocol) const;
  std::vector<std::size_t> running() const { return world_.running(); }
  /// The process must be running.
  Server& server(std::size_t place);
  /// The time since the last pause of the process. It is negative during a pause.
  Duration time_since_pause(std::size_t place);

 private:
  struct Process;

  std::shared_ptr<Process> prepare(const dht::testing::NewProcess& process);
  void serve(std::size_t place);
  /// The task is dropped if the present process at `place` ends first.
  void after(Duration delay, std::size_t place, dht::Function<void()> task);

  // Each returns false if the fault is not possible now.
  bool inject(dht::testing::Fault fault, std::size_t place);
  bool isolate(std::size_t place);
  bool pause(std::size_t place);
  bool crash(std::size_t place, dht::testing::MemoryNetwork::Crash kind, std::optional<Duration> downtime = {});
  bool cut_power();
  bool join();
  bool leave(std::size_t place);

  Duration draw_length();
  void add_load(std::size_t place);
  bool are_members_settled();
  void ask_to_leave(std::size_t place);
  void stop(std::size_t place);
  void restart_later(std::size_t place, std::optional<Duration> downtime = {});

  const Setting setting_;
  const bool runs_by_slot_;
  const std::uint64_t run_seed_;
  Observations& seen_;
  Dice dice_;
  const bool has_lasting_pressure_ = dice_.percent(30);
  const bool has_long_faults_ = dice_.percent(30);  ///< so that requests reach their deadline
  dht::testing::simulation::LogWatch log_watch_;
  dht::testing::simulation::StorageWatch storage_watch_{seen_.findings.trees()};
  std::map<std::size_t, Process*> processes_;  ///< by place; valid while the process runs
  std::vector<std::size_t> members_;           ///< with those that join or will restart, and without `leaver_`
  std::optional<std::size_t> leaver_;
  dht::testing::simulation::World world_;
  Trace trace_;
  dht::testing::simulation::NetworkFaults network_;
  PlannedTasks next_fault_;
  PlannedTasks planned_;
  dht::testing::FaultCounts counts_;
  std::size_t crashes_ = 0;
  std::map<std::size_t, Instant> last_crashes_;  ///< by place
};

}  // namespace sim::server
