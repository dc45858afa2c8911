// Elections of a leader while messages are lost.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "../seeds.h"
#include "support/cluster_checks.h"
#include "wire/control.h"
#include "wire/message_type.h"

namespace {

using namespace std::chrono_literals;
using dht::Address;
using dht::Frame;
using dht::Lane;
using dht::testing::Cluster;
using dht::testing::PendingStatus;
using scenario::leader_of;

std::ptrdiff_t down_members(Cluster& cluster, std::size_t seen_by) {
  const dht::ClusterMapPtr map = cluster.node(seen_by).status().map;
  return std::count_if(map->nodes.begin(), map->nodes.end(),
                       [](const auto& node) { return node.state == dht::NodeState::down; });
}

/// Whether the frame is a call with a cluster map: one that a voter is to accept, or one that a leader tells its
/// members.
bool is_proposal(Lane lane, const Frame& frame) {
  if (lane != Lane::control || frame.type != static_cast<std::uint16_t>(dht::wire::MessageType::call)) return false;
  const dht::wire::Call call = dht::wire::decode_call(frame.payload).value();
  return call.map || call.map_update;
}

/// Runs until a node asks a voter to accept a map, and returns that node. Without a leader, this is a node that stands
/// for election.
std::size_t run_until_proposal(Cluster& cluster) {
  std::optional<Address> candidate;
  cluster.network().set_filter([&](const Address& from, const Address&, Lane lane, Frame frame) {
    if (is_proposal(lane, frame) && !candidate) candidate = from;
    return true;
  });
  REQUIRE(cluster.run_until([&] { return candidate.has_value(); }, 5s));
  cluster.network().set_filter({});
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    if (cluster.address(i) == *candidate) return i;
  }
  return cluster.size();
}

}  // namespace

TEST_CASE("a node that learns of its own election from other nodes leads, and answers all calls") {
  int heard_first = 0;
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(250); ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 5, .seed = seed}};
    const std::size_t crashed = leader_of(cluster, 1);
    cluster.crash(crashed);
    const std::size_t elected = run_until_proposal(cluster);
    REQUIRE(elected < 5);
    std::size_t other = 5;
    for (std::size_t i = 0; i < 5; ++i) {
      if (i == crashed || i == elected) continue;
      cluster.network().cut_one_way(cluster.address(i), cluster.address(elected));
      other = i;
    }
    // If enough voters have accepted its map, one of them finds that out when it stands for election itself.
    REQUIRE(cluster.run_until([&] { return leader_of(cluster, other) < 5; }, 10s));
    if (leader_of(cluster, other) != elected) continue;
    REQUIRE(leader_of(cluster, elected) != elected);
    cluster.network().heal();
    if (!cluster.run_until([&] { return leader_of(cluster, elected) == elected; }, 2s)) continue;
    ++heard_first;
    const PendingStatus left = cluster.leave(other);
    REQUIRE(cluster.run_until([&] { return left.is_done(); }, 8s));
    CHECK_FALSE(left.status());
  }
  CHECK(heard_first > 20);
}

TEST_CASE("a leader that has accepted another leader's map, and gets too few confirmations, finds out who leads") {
  int replaced = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 5, .seed = seed}};
    cluster.run_for(1s);
    const std::size_t leader = leader_of(cluster, 1);
    const std::size_t crashed = (leader + 1) % 5;
    cluster.pause(leader);
    cluster.crash(crashed);
    // The map of a candidate reaches only the paused leader, which reads it when it resumes. No other voter gets it.
    std::optional<Address> candidate;
    cluster.network().set_filter([&](const Address& from, const Address& to, Lane lane, Frame frame) {
      if (!is_proposal(lane, frame) || to == cluster.address(leader)) return true;
      candidate = from;
      return false;
    });
    REQUIRE(cluster.run_until([&] { return candidate.has_value(); }, 5s));
    cluster.resume(leader);
    cluster.run_for(300ms);
    cluster.network().set_filter({});
    // Only a leader can mark the crashed node down, so there is one again.
    const std::size_t other = (leader + 2) % 5;
    REQUIRE(cluster.run_until([&] { return down_members(cluster, other) == 1; }, 5s));
    if (leader_of(cluster, other) != leader) ++replaced;
  }
  CHECK(replaced > 0);
}
