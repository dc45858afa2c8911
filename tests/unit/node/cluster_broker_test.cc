#include "pubsub/cluster_broker.h"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/testing/manual_scheduler.h>

#include "../testing/network_fixture.h"

namespace dht::pubsub {
namespace {

using std::chrono_literals::operator""ms;

/// The broker of the first of two members.
struct BrokerOfTwo {
  void set_other(NodeState state, const std::set<NodeId>& excluded) {
    ClusterMap map{.cluster = ClusterId{1}};
    map.settings.lease_ms = 1000;
    map.nodes.push_back({.id = NodeId{1}, .address = {"a", 1}, .state = NodeState::active});
    map.nodes.push_back({.id = NodeId{2}, .address = {"b", 1}, .state = state});
    broker.set_view(std::make_shared<const ClusterMap>(map), excluded);
  }
  void publish(std::chrono::milliseconds deadline) {
    broker.publish({}, deadline, [this](std::error_code error, std::uint64_t) { answer = error; });
  }

  testing::ManualScheduler scheduler;
  testing::MemoryNetwork network{scheduler.timeline()};
  RequestMemory memory{1U << 20U};
  NodeMetrics metrics;
  network_test::Recorder self{network, "a", 1};
  bool holds_lease = true;
  std::optional<std::error_code> answer;
  ClusterBroker broker{
      {NodeId{1}, scheduler, self.transport(), memory, metrics, 100, {}, [] {}, [this] { return holds_lease; }}};
};

TEST_CASE_FIXTURE(BrokerOfTwo,
                  "a publisher goes on without an excluded member only when its own lease has been renewed since") {
  set_other(NodeState::active, {NodeId{2}});
  publish(10000ms);
  scheduler.run_for(1999ms);
  broker.run();
  scheduler.run_for(1ms);
  holds_lease = false;
  broker.run();
  CHECK_FALSE(answer);
  holds_lease = true;
  broker.run();
  CHECK(answer == std::error_code());
}

TEST_CASE_FIXTURE(BrokerOfTwo, "a publisher without a lease does not trust its map, in which the others are down") {
  set_other(NodeState::down, {});
  holds_lease = false;
  broker.expect_stop(true);  // no leader has confirmed it
  publish(1000ms);
  CHECK_FALSE(answer);
  CHECK(broker.needs_run());
  std::error_code expected;
  SUBCASE("the lease returns") { holds_lease = true; }
  SUBCASE("the deadline passes") {
    scheduler.run_for(1000ms);
    expected = Errc::not_applied;
  }
  broker.run();
  CHECK(answer == expected);
}

}  // namespace
}  // namespace dht::pubsub
