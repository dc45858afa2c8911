// What a node tells its server: where the time of an operation went, and the answers of the other members.
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/detail/node_hooks.h>
#include <dht/testing/cluster.h>

#include "base/accounting/flow.h"
#include "node/member_queries.h"
#include "support/cluster_checks.h"

namespace scenario::inspection {
namespace {

using namespace std::chrono_literals;
using dht::base::DelayCause;
using dht::testing::Cluster;

struct ThreeRoles {
  ThreeRoles() {
    cluster.table(0).put("key", "value");
    cluster.run_for(2s);
    primary = primary_of(cluster, "key");
    const dht::ClusterMapPtr map = cluster.node(0).map();
    const dht::NodeId backup_id = map->partitions[dht::HashSlotPartitioner().partition_of("key", 16)].backups.at(0);
    backup = cluster.node((primary + 1) % 3).id() == backup_id ? (primary + 1) % 3 : (primary + 2) % 3;
    other = 3 - primary - backup;
  }

  dht::base::Delays delays_of(std::size_t node, bool writes) {
    const auto flow = std::make_shared<dht::base::Flow>();
    const dht::Instant began = cluster.scheduler(node).now();
    bool is_done = false;
    dht::base::Flow::set_current(flow.get());
    const auto done = [&](std::error_code error, const auto& /*result*/) { is_done = !error; };
    writes ? cluster.node(node).put("key", "value", {}, done) : cluster.node(node).get("key", done);
    dht::base::Flow::set_current(nullptr);
    REQUIRE(cluster.run_until([&] { return is_done; }, 10s));
    return flow->delays.explain(began, cluster.scheduler(node).now(), DelayCause::work);
  }
  void check_cause(std::size_t node, bool writes, DelayCause cause, dht::Duration least) {
    const dht::base::Delays delays = delays_of(node, writes);
    for (std::size_t i = 0; i < delays.parts.size(); ++i) {
      CAPTURE(std::string(dht::base::kDelayCauseNames[i]));
      CAPTURE(delays.parts[i].count());
      CHECK((static_cast<DelayCause>(i) == cause ? delays.parts[i] >= least : delays.parts[i] < least / 4));
      CHECK(delays.parts[i] >= 0s);
    }
  }

  Cluster cluster{{.node = {.partitions = 16, .replicas = 2}, .durable = true}};
  std::size_t primary = 0;
  std::size_t backup = 0;
  std::size_t other = 0;
};

TEST_CASE_FIXTURE(ThreeRoles, "a client's node learns where the time of an operation went, also at another primary") {
  SUBCASE("the primary's disk") {
    cluster.disk(primary).slow_down(80ms);
    for (const std::size_t node : {primary, other})
      check_cause(node, true, DelayCause::disk, 79ms);
  }
  SUBCASE("a backup") {
    cluster.disk(backup).slow_down(80ms);
    for (const std::size_t node : {primary, other})
      check_cause(node, true, DelayCause::backup, 79ms);
  }
  SUBCASE("the way to the primary") {
    cluster.table(other).get("key");  // only an open connection is slowed
    cluster.network().slow_one_way(cluster.address(other), cluster.address(primary), 80ms);
    check_cause(other, true, DelayCause::forwarding, 79ms);
  }
  SUBCASE("a crash of the primary") {
    cluster.crash(primary);
    check_cause(other, false, DelayCause::failover, 500ms);
  }
  SUBCASE("a primary that stands still") {
    cluster.pause(primary);
    check_cause(backup, false, DelayCause::failover, 500ms);
  }
}

TEST_CASE_FIXTURE(ThreeRoles, "a primary notes the size of a whole hash when one field changes") {
  dht::base::LargeValues& values = dht::detail::NodeHooks::inspection(cluster.node(primary)).large_values;
  const dht::Hash hash{cluster.table(other), "{key}hash"};
  hash.put("large", std::string(5000, 'x'));
  values.begin_period();
  hash.put("small", "x");
  REQUIRE(values.recent().size() == 1);
  CHECK(values.recent().front().key == "{key}hash");
  CHECK(values.recent().front().bytes == cluster.table(other).get("{key}hash")->value.size());
}

TEST_CASE("a query ends in time, and says why a member has not answered") {
  Cluster cluster{{.nodes = 5}};
  for (std::size_t node = 0; node < 4; ++node) {
    dht::detail::NodeHooks::inspection(cluster.node(node))
        .queries.set_answerer(
            [node](const std::string& question, auto reply) { reply(question + std::to_string(node)); });
  }
  const auto ask = [&](std::optional<std::string> only = {}) {
    std::optional<std::string> summary;
    dht::detail::NodeHooks::inspection(cluster.node(0))
        .queries.ask(cluster.node(0).map(), "q", std::move(only), [&](const auto& answers) {
          summary.emplace();
          for (const dht::base::MemberAnswer& answer : answers)
            *summary += answer.body + answer.failure + ';';
        });
    REQUIRE(cluster.run_until([&] { return summary.has_value(); }, dht::base::kMemberPatience + 1ms));
    return *summary;
  };
  CHECK(ask() == "q0;q1;q2;q3;has no server;");
  CHECK(ask(cluster.node(2).name()) == "q2;");
  CHECK(ask("nobody").empty());
  // Without a majority the map does not change.
  cluster.pause(1);
  cluster.crash(2);
  cluster.crash(4);
  CHECK(ask() == "q0;does not answer;cannot be reached;q3;cannot be reached;");
}

}  // namespace
}  // namespace scenario::inspection
