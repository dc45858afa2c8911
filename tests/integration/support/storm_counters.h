// StormCounters: clients add 1 to shared counters. The checks:
// - No sum is returned twice, and none is above the final value.
// - The final value is at least the number of acknowledged adds. Only adds of unknown outcome may make it higher.
//
// Thread rule: see StormWorkload.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>

#include "support/storm_workload.h"

namespace dht::integration {

class StormCounters final : public StormWorkload {
 public:
  StormCounters();

  WorkloadRequest step(const WorkloadTurn& turn) override;
  void finish(WholeCluster& cluster, const StormClock& clock) override;

 private:
  struct Adds {
    std::uint64_t acknowledged = 0;
    std::uint64_t unknown = 0;
    std::set<std::uint64_t> sums;
  };

  std::uint64_t parse_sum(const std::string& key, std::string_view text);
  void check_final_value(const std::string& where, const Adds& adds, std::uint64_t value);

  std::mutex mutex_;
  std::map<std::string, Adds> counters_;
};

}  // namespace dht::integration
