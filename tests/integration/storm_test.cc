// A short storm: five processes crash, pause, leave and are cut off from each other. The histories of all clients must
// be linearizable, and no entry may be lost. Counters must be exact, no lock may be held twice, and no session may
// come back. `storm_bench` runs a long storm.
#include "support/storm.h"

#include <doctest/doctest.h>

namespace dht::integration {
namespace {

TEST_CASE("five nodes with two copies of each key lose nothing and answer nothing wrong in a storm") {
  using Fault = StormFaults::Kind;
  const StormReport report =
      run_storm({.duration = 13s,
                 .replicas = 2,
                 .seed = 13,
                 .first_faults = {Fault::long_pause, Fault::crash_of_leader, Fault::leave, Fault::isolation}});
  print(report);
  CHECK(report.is_good());
  CHECK(report.verdict.undecided == 0);
  CHECK(report.verdict.operations > 100);
  for (const char* fault : {"long pause", "crash of the leader", "leave and join"})
    CHECK(report.faults.contains(fault));
}

}  // namespace
}  // namespace dht::integration
