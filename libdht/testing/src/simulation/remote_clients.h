// RemoteClients: the dht::Client objects of a simulation, and the faults of their own network. One client goes to the
// primaries. The other knows only the first members' addresses, as behind a NAT.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <dht/testing/manual_scheduler.h>

#include "dice.h"
#include "setting.h"
#include "world.h"

namespace dht::testing::simulation {

class RemoteClients {
 public:
  /// Runs the timeline until each client has reached the home cluster.
  RemoteClients(World& world, const Setting& setting, std::uint64_t seed);

  const std::vector<Table*>& tables() const noexcept { return tables_; }
  /// Begins the faults.
  void start();
  void stop();

 private:
  void next_fault();
  void heal();

  World& world_;
  const Setting setting_;
  Dice dice_;
  ManualScheduler scheduler_;
  std::vector<Table*> tables_;
  std::optional<std::pair<Address, Address>> faulty_path_;
  std::unique_ptr<Scheduler::Timer> next_;
};

}  // namespace dht::testing::simulation
