// Observations: what one run of server_sim has seen.
//
// Thread rule: that of the timeline, as for all classes in this folder.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "../outcome.h"
#include "simulation/dice.h"
#include "simulation/findings.h"
#include "simulation/planned_tasks.h"
#include "simulation/trace.h"

namespace sim::server {

using dht::Duration;
using dht::Instant;
using dht::testing::simulation::Dice;
using dht::testing::simulation::PlannedTasks;
using dht::testing::simulation::Trace;
using namespace std::chrono_literals;

struct Observations {
  void wrong(std::string_view property, std::string reason) { findings.add(property, std::move(reason)); }
  void stall(std::string property, std::string reason) {
    findings.add({dht::testing::Ending::stall, std::move(property), std::move(reason), {}});
  }
  /// Counts only while faults are injected, because a healed cluster reaches most cases anyway.
  void reach(std::string_view name) { coverage.at(std::string(name)) += is_healed ? 0 : 1; }
  /// FNV-1a.
  void add_to_fingerprint(std::string_view bytes) noexcept {
    for (const char byte : bytes)
      fingerprint = (fingerprint ^ static_cast<unsigned char>(byte)) * 0x100000001B3U;
  }

  dht::testing::simulation::Findings findings;
  /// The Workload adds its kinds of requests.
  Coverage coverage{{"admission_wait", 0}, {"forwarded_script", 0}, {"disconnect", 0}, {"deadline", 0},
                    {"refused", 0},        {"unknown", 0},          {"long_read", 0}};
  std::uint64_t fingerprint = 0xCBF29CE484222325U;
  std::size_t requests = 0;
  std::size_t transactions = 0;            ///< that the servers have begun for their clients
  std::vector<std::string> logged_losses;  ///< the lines in which a server says that an element may be lost
  bool is_healed = false;                  ///< every request must succeed
};

}  // namespace sim::server
