// How long keys wait when the leader crashes, and when voters keep the longer wait.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "../seeds.h"
#include "support/cluster_checks.h"
#include "support/durable_cluster.h"
#include "wire/control.h"
#include "wire/message_type.h"

namespace dht::testing {
namespace {

using namespace std::chrono_literals;

struct LeaderCrash {
  Duration until_election{};
  Duration until_failover{};
  bool has_lease_lapsed = false;
};

LeaderCrash crash_leader(Cluster& cluster) {
  std::vector<std::size_t> others;
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    if (cluster.is_running(node)) others.push_back(node);
  }
  const std::size_t leader = scenario::leader_of(cluster, others.front());
  std::erase(others, leader);
  const NodeId id = cluster.node(leader).id();
  const Instant crashed = cluster.timeline().now();
  cluster.crash(leader);
  LeaderCrash crash;
  REQUIRE(cluster.run_until(
      [&] {
        const ClusterMapPtr map = cluster.node(others.front()).map();
        crash.until_failover = cluster.timeline().now() - crashed;
        if (map->leader == id) crash.until_election = crash.until_failover;
        crash.has_lease_lapsed |=
            !std::ranges::all_of(others, [&](std::size_t node) { return cluster.node(node).is_ready(); });
        return !std::ranges::contains(map->partitions, id, &PartitionRecord::primary);
      },
      1min));
  return crash;
}

TEST_CASE("when the leader crashes, the others keep their leases, and its own keys wait for about one") {
  for (std::uint64_t seed = 1; seed <= seeds(20); ++seed) {
    CAPTURE(seed);
    ClusterOptions options = durable(seed % 2 == 0 ? 3 : 7, seed);
    options.durable = seed % 4 < 2;
    Cluster cluster(std::move(options));
    cluster.run_for(2s + seed * 37ms);
    const LeaderCrash crash = crash_leader(cluster);
    CHECK_FALSE(crash.has_lease_lapsed);
    CHECK(crash.until_failover > 850ms);
    CHECK(crash.until_failover < 1400ms);
  }
}

TEST_CASE("voters wait a whole lease soon after an election, and with slow links or disks") {
  ClusterOptions options = durable(5);
  options.node.replicas = 3;
  Cluster cluster(std::move(options));
  cluster.run_for(2s);
  bool is_early = false;
  SUBCASE("soon after an election") { crash_leader(cluster); }
  SUBCASE("long after an election") {
    crash_leader(cluster);
    cluster.run_for(20s);
    is_early = true;
  }
  SUBCASE("round trips of 60 ms") { cluster.network().set_latency(30ms, 31ms); }
  SUBCASE("syncs of 60 ms") {
    for (std::size_t node = 0; node < cluster.size(); ++node)
      cluster.disk(node).slow_down(60ms);
  }
  cluster.run_for(3s);
  CHECK((crash_leader(cluster).until_election < 700ms) == is_early);
}

TEST_CASE("after an early election, a new process gets no lease while its predecessor could hold one") {
  Cluster cluster(durable(5));
  cluster.run_for(3s);
  const std::size_t leader = scenario::leader_of(cluster, 0);
  const ClusterMapPtr before = cluster.node(leader).map();
  std::size_t member = 0;
  while (member == leader || (before->voters.size() < 5 && before->is_voter(cluster.node(member).id())))
    ++member;
  const Instant crashed = cluster.timeline().now();
  cluster.crash(leader);
  cluster.crash(member);
  cluster.restart(member);
  REQUIRE(cluster.run_until([&] { return cluster.node(member).is_ready(); }, 1min));
  CHECK(cluster.timeline().now() - crashed > 850ms);
}

TEST_CASE("a process that has stepped aside is not elected when the leader pauses") {
  Cluster cluster(durable(3));
  cluster.run_for(2s);
  const std::size_t leader = scenario::leader_of(cluster, 0);
  const std::size_t stopping = (leader + 1) % 3;
  const PendingStatus aside = cluster.step_aside(stopping);
  cluster.run_for(3s);
  REQUIRE(aside.is_done());
  cluster.pause(leader);
  cluster.run_for(3s);
  CHECK(cluster.node((leader + 2) % 3).map()->leader != cluster.node(stopping).id());
}

TEST_CASE("a short pause of the leader, or a longer one of all members, causes no election") {
  for (std::uint64_t seed = 1; seed <= seeds(20); ++seed) {
    CAPTURE(seed);
    Cluster cluster(durable(3, seed));
    cluster.run_for(2s + seed * 37ms);
    const std::uint64_t term = cluster.node(0).map()->leader_term;
    const std::size_t leader = scenario::leader_of(cluster, 0);
    cluster.pause(leader);
    cluster.run_for(160ms);
    cluster.resume(leader);
    cluster.run_for(6s);
    for (std::size_t node = 0; node < 3; ++node)
      cluster.pause(node);
    cluster.run_for(450ms);
    for (const std::size_t node : {(leader + 1) % 3, (leader + 2) % 3, leader}) {
      cluster.resume(node);
      cluster.run_for(20ms);
    }
    cluster.run_for(2s);
    CHECK(cluster.node(0).map()->leader_term == term);
  }
}

TEST_CASE("the leader's further questions cause no further heartbeats, each of which costs a sync") {
  Cluster cluster(durable(3));
  cluster.run_for(2s);
  std::map<wire::CallKind, int> calls;
  cluster.network().set_filter([&calls](const Address&, const Address&, Lane lane, Frame frame) {
    if (lane == Lane::control && wire::MessageType{frame.type} == wire::MessageType::call)
      ++calls[wire::decode_call(frame.payload)->kind];
    return true;
  });
  cluster.run_for(10s);
  cluster.network().set_filter(nullptr);
  CHECK(calls[wire::CallKind::confirm] == 2 * 80);
  CHECK(calls[wire::CallKind::heartbeat] == 2 * 40);
}

}  // namespace
}  // namespace dht::testing
