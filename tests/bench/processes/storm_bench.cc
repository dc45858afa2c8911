// A storm of faults over real processes, see support/storm.h. The exit code is 0 only if nothing was lost or wrong.
//
//   DHTD=... storm_bench [SECONDS] [REPLICAS] [SEED] [disks]     default 600 s, 3 copies, a random seed, in memory
#include <cstdlib>
#include <random>
#include <string_view>

#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include "support/storm.h"

namespace dht::integration {
namespace {

StormSettings wanted;

TEST_CASE("a storm") {
  const StormReport report = run_storm(wanted);
  print(report);
  CHECK(report.is_good());
}

}  // namespace
}  // namespace dht::integration

int main(int argc, char** argv) {
  using dht::integration::wanted;
  if (argc > 1) wanted.duration = std::chrono::seconds(std::strtoll(argv[1], nullptr, 10));
  if (argc > 2) wanted.replicas = std::strtoull(argv[2], nullptr, 10);
  wanted.seed = argc > 3 ? std::strtoull(argv[3], nullptr, 10) : std::random_device()();
  wanted.has_disks = argc > 4 && std::string_view(argv[4]) == "disks";
  return doctest::Context().run();
}
