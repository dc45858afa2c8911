// Changes of the number of copies and of their minimum in a running cluster.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"
#include "support/steady_writer.h"

namespace dht::testing {
namespace {

using namespace std::chrono_literals;

bool has_copies(Cluster& cluster, std::size_t copies) {
  const ClusterMapPtr map = cluster.node(0).map();
  return std::ranges::all_of(map->partitions,
                             [copies](const PartitionRecord& record) { return record.holders() == copies; });
}

Status set_copies(Cluster& cluster, CopyCounts counts) { return outcome_of(cluster, cluster.set_copies(1, counts)); }

TEST_CASE("the copies go up and down under load, and no request fails") {
  ClusterOptions options = durable(4);
  SUBCASE("on disk") {}
  SUBCASE("in memory") { options.durable = false; }
  Cluster cluster(std::move(options));
  SteadyWriter writer(cluster, 0);
  for (const auto& step : {std::pair(3U, 2U), {4U, 3U}, {3U, 1U}, {1U, 1U}, {4U, 2U}, {2U, 1U}}) {
    CAPTURE(step.first);
    writer.write_for(200ms);
    const PendingStatus change = cluster.set_copies(1, {step.first, step.second});
    REQUIRE(writer.write_until([&] { return change.is_done(); }));
    REQUIRE_FALSE(change.status());
    CHECK(cluster.node(1).map()->copies.minimum == step.second);
    REQUIRE(writer.write_until([&] { return has_copies(cluster, step.first); }));
  }
  cluster.run_for(5s);
  CHECK(writer.answers().refused + writer.answers().unknown == 0);
  CHECK(writer.count_lost(2) == 0);
}

TEST_CASE("simultaneous changes of the copies are each made once") {
  ClusterOptions options = durable(3);
  int changes = 0;
  options.node.log = [&](LogLevel, std::string_view line) { changes += line.starts_with("the cluster keeps") ? 1 : 0; };
  Cluster cluster(std::move(options));
  changes = 0;
  std::vector<PendingStatus> requests;
  for (const std::uint32_t replicas : {1U, 3U, 4U, 5U, 6U, 7U})
    requests.push_back(cluster.set_copies(replicas % 3, {replicas}));
  for (const PendingStatus& request : requests)
    CHECK_FALSE(outcome_of(cluster, request));
  CHECK(changes <= 3 * 6);  // each node logs each change that it sees
}

TEST_CASE("a higher minimum waits for its copies, also across a change of leader") {
  ClusterOptions options = durable(4);
  options.node.replicas = 1;
  options.node.move_bytes_per_s = 10'000;
  Cluster cluster(std::move(options));
  put_all(cluster, 0, 400, std::string(1000, 'v'));
  const std::size_t leader = scenario::leader_of(cluster, 0);
  const std::size_t asked = (leader + 1) % 4;
  const PendingStatus change = cluster.set_copies(asked, {3, 2});
  cluster.run_for(2s);
  CHECK_FALSE(change.is_done());
  CHECK(cluster.node(asked).map()->copies.minimum == 1);
  CHECK(cluster.node(asked).status().unserved == 0);
  stop_in_order(cluster, leader);
  cluster.restart(leader);
  CHECK_FALSE(outcome_of(cluster, change));
  CHECK(cluster.node(asked).map()->copies.minimum == 2);
}

TEST_CASE("a node starts with each number that its cluster has had, and with no other") {
  NodeOptions own{.replicas = 2};
  ClusterOptions options = durable(3);
  options.on_new_process = [&own](const NewProcess& process) {
    process.options.replicas = own.replicas;
    process.options.min_copies = own.min_copies;
    return nullptr;
  };
  Cluster cluster(std::move(options));
  REQUIRE_FALSE(set_copies(cluster, {3, 2}));
  REQUIRE_FALSE(set_copies(cluster, {.replicas = 4}));
  for (const auto& [replicas, minimum] : {std::pair(2U, 1U), {3U, 2U}, {4U, 2U}}) {
    own = {.replicas = replicas, .min_copies = minimum};
    stop_in_order(cluster, 2);
    cluster.restart(2);
    CHECK(cluster.run_until([&] { return is_whole(cluster); }, 1min));
    CHECK(cluster.node(2).map()->replicas() == 4);
  }
  own = {.replicas = 5};
  stop_in_order(cluster, 2);
  CHECK_THROWS_WITH_AS(cluster.restart(2), doctest::Contains("--replicas 4"), std::invalid_argument);
}

TEST_CASE("a number that is left out is the leader's, also at a node with an old map") {
  Cluster cluster(durable(4));
  REQUIRE_FALSE(set_copies(cluster, {3, 1}));
  REQUIRE(cluster.run_until([&] { return is_whole(cluster); }, 1min));
  cluster.crash(3);
  cluster.run_for(3s);
  REQUIRE_FALSE(set_copies(cluster, {.replicas = 2}));
  cluster.restart(3);
  REQUIRE(cluster.node(3).map()->replicas() == 3);
  CHECK_FALSE(outcome_of(cluster, cluster.set_copies(3, {.min_copies = 1})));
  CHECK(cluster.node(1).map()->replicas() == 2);
}

TEST_CASE("a change that the cluster cannot make is refused with its cause") {
  ClusterOptions options = with_two_copies(durable(3));
  CopyCounts counts{3, 2};
  Errc code = Errc::incompatible;
  std::string cause;
  SUBCASE("impossible numbers") { counts = {.min_copies = 2}, code = Errc::invalid_argument, cause = "less than"; }
  SUBCASE("too few members") { counts = {5, 4}, code = Errc::conflict, cause = "needs 4 active members"; }
  SUBCASE("no syncs") { options.syncs_answers = false, cause = "--sync none"; }
  SUBCASE("too little memory") {
    options.durable = false;
    options.node.max_value_bytes = 20'000;
    options.node.max_memory_bytes = 4'200'000;
    code = Errc::out_of_memory, cause = "would not fit";
  }
  Cluster cluster(std::move(options));
  put_all(cluster, 0, 400, std::string(10'000, 'v'));
  cluster.run_for(1s);
  const Status refused = set_copies(cluster, counts);
  CHECK(refused.code == code);
  CHECK_MESSAGE(refused.message.find(cause) != std::string::npos, refused.message);
  CHECK_FALSE(set_copies(cluster, {2, 1}));
}

}  // namespace
}  // namespace dht::testing
