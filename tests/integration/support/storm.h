// run_storm: runs a cluster of real processes under load and injects one fault after the other. The clients record
// every answer. At the end the answers are checked: they must be linearizable, and no entry may be lost.
// Further clients use and check counters, locks and sessions (see StormWorkload).
//
// Thread rule: the main thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "support/storm_faults.h"
#include "support/storm_verdict.h"

namespace dht::integration {

struct StormSettings {
  std::chrono::seconds duration{600};
  std::size_t replicas = 3;
  std::uint64_t seed = 1;
  std::size_t nodes = 5;
  std::size_t clients = 8;  ///< of hot keys and ledger keys
  bool has_disks = false;
  /// The storm begins with these faults. They all happen, even if they take longer than `duration`.
  std::vector<StormFaults::Kind> first_faults = {};
};

struct StormReport {
  double seconds = 0;
  bool could_cut = false;
  StormTally tally = {};
  std::map<std::string, std::size_t> faults = {};
  std::size_t forgotten = 0;  ///< see StormFaults
  double slowest_healing = 0;
  std::vector<std::string> troubles = {};  ///< found during the storm: wrong answers, faults that did not heal
  StormVerdict verdict = {};
  WorkloadFindings workloads = {};

  bool is_good() const;
};

/// Throws Interrupted after a signal. The processes and networks are removed by then.
StormReport run_storm(const StormSettings& settings);

/// Prints the figures and, shortened, the errors. Full explanations are written to files next to the nodes' logs.
void print(const StormReport& report);

}  // namespace dht::integration
