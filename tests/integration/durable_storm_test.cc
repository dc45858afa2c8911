// A short storm over nodes with data directories. The checks are those of storm_test.cc.
#include <doctest/doctest.h>

#include "support/storm.h"

namespace dht::integration {
namespace {

TEST_CASE("counters, locks and sessions stay right in a storm in which nodes restart from their disks") {
  using Fault = StormFaults::Kind;
  const StormReport report = run_storm({.duration = 0s,
                                        .seed = 13,
                                        .nodes = 3,
                                        .clients = 2,
                                        .has_disks = true,
                                        .first_faults = {Fault::crash_of_leader, Fault::crash_of_all}});
  print(report);
  CHECK(report.is_good());
  CHECK(report.verdict.undecided == 0);
  for (const char* fault : {"crash of the leader", "crash of all"})
    CHECK(report.faults.contains(fault));
}

}  // namespace
}  // namespace dht::integration
