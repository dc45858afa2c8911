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

TEST_CASE("a publisher goes on without an excluded member only when its own lease has been renewed since") {
  using std::chrono_literals::operator""ms;
  testing::ManualScheduler scheduler;
  testing::MemoryNetwork network(scheduler.timeline());
  RequestMemory memory(1U << 20U);
  NodeMetrics metrics;
  network_test::Recorder self(network, "a", 1);
  ClusterBroker broker({NodeId{1}, scheduler, self.transport(), memory, metrics, 100, {}, [] {}});
  ClusterMap map{.cluster = ClusterId{1}};
  map.settings.lease_ms = 1000;
  map.nodes.push_back({.id = NodeId{1}, .address = {"a", 1}, .state = NodeState::active});
  map.nodes.push_back({.id = NodeId{2}, .address = {"b", 1}, .state = NodeState::active});
  broker.set_view(std::make_shared<const ClusterMap>(map), {NodeId{2}});

  std::optional<std::error_code> answer;
  broker.publish({}, 10000ms, [&answer](std::error_code error, std::uint64_t) { answer = error; });
  scheduler.run_for(1999ms);
  broker.run(true);
  scheduler.run_for(1ms);
  broker.run(false);
  CHECK_FALSE(answer);
  broker.run(true);
  CHECK(answer == std::error_code());
}

}  // namespace
}  // namespace dht::pubsub
