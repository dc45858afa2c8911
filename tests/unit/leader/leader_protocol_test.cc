// Leader: raising the least protocol version of the cluster.
#include <string>

#include <doctest/doctest.h>

#include "leader_bench.h"

namespace dht::testing {
namespace {

TEST_CASE("the protocol version is raised only on request, and when every member is upgraded") {
  LeaderBench bench{copied_map(3, 4, 2)};
  bench.upgraded = {1, 3};
  bench.pass(milliseconds(200));
  const wire::Answer refusal = bench.want_protocol(kWatchProtocol);
  CHECK(refusal.error == Errc::incompatible);
  CHECK(refusal.message.ends_with("Upgrade these members: " + bench.map().find(NodeId{2})->name + "."));

  bench.upgraded.insert(2);
  bench.pass(milliseconds(200));
  bench.choose_all();
  CHECK(bench.map().least_protocol == kBaseProtocol);

  CHECK(bench.want_protocol(kWatchProtocol).try_later);
  bench.choose_all();
  CHECK(bench.map().least_protocol == kWatchProtocol);
  CHECK_FALSE(bench.want_protocol(kWatchProtocol).error);
}

TEST_CASE("a member that has gone back to an older release holds the protocol version down") {
  LeaderBench bench{copied_map(3, 4, 2)};
  bench.upgraded = {1, 2, 3};
  bench.pass(milliseconds(200));
  bench.upgraded.erase(3);
  bench.pass(milliseconds(200));
  CHECK(bench.want_protocol(kWatchProtocol).error == Errc::incompatible);
  bench.choose_all();
  CHECK(bench.map().least_protocol == kBaseProtocol);
}

}  // namespace
}  // namespace dht::testing
