// Every copy ends, and none is made or dropped in vain.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/transport_decorator.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing::copy_progress {
namespace {

using namespace std::chrono_literals;

std::uint64_t copied_bytes(Cluster& cluster) {
  std::uint64_t sum = 0;
  for (std::size_t node = 0; node < cluster.size(); ++node)
    sum += cluster.is_running(node) ? cluster.node(node).metrics().copied_bytes.load() : 0;
  return sum;
}

TEST_CASE("a copy goes on after each broken connection, beside writes") {
  Cluster cluster{{.nodes = 1, .node = {.partitions = 1, .move_bytes_per_s = 200'000}}};
  const std::string value(10'000, 'v');
  put_all(cluster, 0, 200, value);
  const PendingStatus join = cluster.join(cluster.add_node(), 0);
  int writes = 0;
  for (; !join.is_done() && writes < 20; ++writes) {
    cluster.run_for(1s);
    cluster.table(0).put("live" + std::to_string(writes), "v");
    cluster.network().break_connections(cluster.address(0), cluster.address(1));
  }
  REQUIRE(join.is_done());
  CHECK(writes >= 9);
  CHECK(copied_bytes(cluster) < 2'100'000);
  REQUIRE_FALSE(cluster.leave_and_wait(0));
  CHECK(found(cluster, 1, 200, value) == 200);
  CHECK(cluster.node(1).status().statistics.entries == static_cast<std::uint64_t>(200 + writes));
}

/// Refuses pieces while `is_pausing`, as TCP does between two attempts to connect.
class PausingTransport final : public TransportDecorator {
 public:
  PausingTransport(Transport* transport, const bool& is_pausing)
      : TransportDecorator(transport), is_pausing_(is_pausing) {}
  SendResult send(const Peer& peer, Lane lane, Frame frame) override {
    return is_pausing_ && lane == Lane::replication ? SendResult{Errc::unreachable} : inner().send(peer, lane, frame);
  }

 private:
  const bool& is_pausing_;
};

TEST_CASE("a copy goes on if its connection breaks before the first answer, and the transport pauses") {
  bool is_pausing = false;
  const auto wrap = [&](const NewProcess& process) {
    auto transport = std::make_shared<PausingTransport>(process.parts.transport, is_pausing);
    process.parts.transport = transport.get();
    return transport;
  };
  Cluster cluster{{.nodes = 1, .node = {.partitions = 1}, .on_new_process = wrap}};
  put_all(cluster, 0, 10, std::string(1000, 'v'));
  cluster.network().set_filter([&](const Address&, const Address&, Lane lane, Frame) {
    is_pausing = is_pausing || lane == Lane::replication;
    return lane != Lane::replication;
  });
  const PendingStatus join = cluster.join(cluster.add_node(), 0);
  REQUIRE(cluster.run_until([&] { return is_pausing; }));
  cluster.network().set_filter(nullptr);
  cluster.run_for(100ms);
  is_pausing = false;
  REQUIRE(cluster.run_until([&] { return join.is_done(); }, 10s));
  CHECK(copied_bytes(cluster) < 15'000);
}

TEST_CASE("members that leave together get no copies, also if the leader is among them") {
  for (const std::size_t first : {0U, 2U}) {
    CAPTURE(first);
    Cluster cluster{{.nodes = 8, .node = {.partitions = 32, .move_bytes_per_s = 100'000}}};
    put_all(cluster, 0, 256, std::string(4000, 'v'));
    std::vector<PendingStatus> leaves;
    std::uint64_t held_bytes = 0;
    for (std::size_t node = first; node < first + 6; ++node) {
      held_bytes += cluster.node(node).status().space.used_bytes;
      leaves.push_back(cluster.leave_for_good(node));
    }
    REQUIRE(cluster.run_until([&] { return std::ranges::all_of(leaves, &PendingStatus::is_done); }, 60s));
    for (const PendingStatus& leave : leaves)
      CHECK_FALSE(leave.status());
    CHECK(copied_bytes(cluster) <= held_bytes * 115 / 100);
  }
}

TEST_CASE("fewer copies just after a crash keep the living ones") {
  Cluster cluster;
  put_all(cluster, 0, 200, "v");
  cluster.crash(2, MemoryNetwork::Crash::machine);
  const PendingStatus change = cluster.set_copies(0, {.replicas = 1});
  cluster.run_for(5s);
  REQUIRE(change.is_done());
  REQUIRE_FALSE(change.status());
  CHECK(found(cluster, 0, 200, "v") == 200);
  for (const PartitionRecord& record : cluster.node(0).map()->partitions)
    CHECK(record.holders() == 1);
}

TEST_CASE("a stopping member waits for the minimum as long as copies advance, and says if it gives up") {
  ClusterOptions options = durable(3);
  options.node = {.partitions = 4, .replicas = 3, .move_bytes_per_s = 40'000, .min_copies = 2};
  Cluster cluster{std::move(options)};
  stop_in_order(cluster, 2);
  put_all(cluster, 0, 100, std::string(10'000, 'v'));
  cluster.restart(2);
  REQUIRE(cluster.run_until([&] { return cluster.node(0).status().moving > 0; }, 10s));
  const PendingStatus stop = cluster.step_aside(1);
  cluster.run_for(7s);
  CHECK_FALSE(stop.is_done());
  bool advances = true;
  SUBCASE("they end") {}
  SUBCASE("their receiver crashes") {
    cluster.crash(2);
    advances = false;
  }
  REQUIRE(cluster.run_until([&] { return stop.is_done(); }, 60s));
  CHECK_FALSE(stop.status());
  CHECK(stop.status().message.starts_with("gave up") != advances);
  CHECK((cluster.node(0).status().unserved == 0) == advances);
}

}  // namespace
}  // namespace dht::testing::copy_progress
