// Copies go only where they fit, and shares follow the weights.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "../../libdht/testing/src/simulation/room/finite_store.h"
#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing::room {
namespace {

using namespace std::chrono_literals;
using enum Warning::Kind;

constexpr std::uint64_t kLimitBytes = 2'000'000;
constexpr std::size_t kValueBytes = 4000;

NodeOptions limited(std::uint64_t bytes = kLimitBytes) {
  return {.partitions = 64, .replicas = 2, .max_value_bytes = kValueBytes, .max_memory_bytes = bytes};
}

Space space_of(Cluster& cluster, std::size_t node) { return cluster.node(node).status().space; }

/// Returns the number of entries.
int fill_to(Cluster& cluster, std::size_t node, std::uint64_t percent, const std::string& prefix = "k") {
  int count = 0;
  for (; count % 8 != 0 || space_of(cluster, node).used_bytes < kLimitBytes * percent / 100; ++count)
    cluster.table(node).put(prefix + std::to_string(count), std::string(kValueBytes, 'v'));
  cluster.run_for(2s);
  return count;
}

Warning warning_of(Cluster& cluster, Warning::Kind kind, std::size_t node = 0) {
  const auto warnings = cluster.node(node).status().warnings;
  const auto found = std::ranges::find(warnings, kind, &Warning::kind);
  return found != warnings.end() ? *found : Warning{};
}

bool rests(Cluster& cluster, std::size_t node = 0) {
  cluster.run_for(5s);
  const Revision revision = cluster.node(node).map()->revision;
  cluster.run_for(10s);
  return cluster.node(node).map()->revision == revision;
}

Status leave_if_it_fits(Cluster& cluster, std::size_t node) {
  const auto result = std::make_shared<std::optional<Status>>();
  cluster.node(node).leave_if_it_fits([result](const Status& status) { *result = status; });
  REQUIRE(cluster.run_until([&] { return result->has_value(); }, 60s));
  return PendingStatus(result).status();
}

MemberStatus roles_of(Cluster& cluster, std::size_t node) {
  const NodeStatus status = cluster.node(node).status();
  return *std::ranges::find(status.members, status.id, &MemberStatus::id);
}

TEST_CASE("a repair stops at the memory limit, says why, and goes on when there is room") {
  Cluster cluster{{.node = limited()}};
  const int entries = fill_to(cluster, 0, 78);
  CHECK(warning_of(cluster, no_room_for_member_loss).count == 3);
  CHECK(is_whole(cluster));
  cluster.crash(2);
  CHECK(rests(cluster));
  for (const std::size_t node : {0U, 1U}) {
    CHECK(space_of(cluster, node).used_bytes <= kLimitBytes);
    CHECK(space_of(cluster, node).used_bytes > kLimitBytes * 9 / 10);
  }
  CHECK(cluster.node(0).status().under_replicated > 0);
  CHECK(warning_of(cluster, no_room_for_copies).count == cluster.node(0).status().under_replicated);
  CHECK(warning_of(cluster, puts_refused).node);

  SUBCASE("on a new member") { REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 0)); }
  SUBCASE("after deletes") {
    for (int i = 0; i < entries / 2; ++i)
      cluster.table(0).erase("k" + std::to_string(i));
  }
  cluster.run_for(4s);
  CHECK(is_whole(cluster));
  CHECK(warning_of(cluster, no_room_for_copies).count == 0);
  CHECK_NOTHROW(scenario::fill(cluster, 0, "new", 100));
}

TEST_CASE("a rolling restart in memory makes no member refuse puts") {
  Cluster cluster{{.node = limited()}};
  const int entries = fill_to(cluster, 0, 68);
  for (std::size_t node = 0; node < 3; ++node) {
    const std::size_t other = (node + 1) % 3;
    REQUIRE_FALSE(cluster.leave_and_wait(node));
    cluster.stop(node);
    CHECK(rests(cluster, other));
    CHECK(warning_of(cluster, no_room_for_copies, other).count > 0);
    CHECK_NOTHROW(scenario::fill(cluster, other, "new", 100));
    cluster.restart(node);
    REQUIRE_FALSE(cluster.join_and_wait(node, other));
    cluster.run_for(2s);
    CHECK(is_whole(cluster));
  }
  for (int i = 0; i < entries; ++i)
    REQUIRE(cluster.table(0).get("k" + std::to_string(i)));
}

TEST_CASE("a leave that asks for the check is refused before anything moves, unless it fits") {
  Cluster cluster{{.nodes = 4, .node = limited()}};
  fill_to(cluster, 0, 52);
  CHECK(cluster.node(0).status().warnings.empty());
  REQUIRE_FALSE(leave_if_it_fits(cluster, 3));
  cluster.stop(3);
  cluster.run_for(2s);
  CHECK(is_whole(cluster));
  const ClusterMapPtr before = cluster.node(0).map();
  for (const std::size_t node : {2U, 0U}) {  // node 0 leads
    const Status refused = leave_if_it_fits(cluster, node);
    CHECK(refused.code == Errc::out_of_memory);
    CHECK(refused.message.find("node1 can take") != std::string::npos);
    CHECK(cluster.node(0).map()->partitions == before->partitions);
  }
}

TEST_CASE("last copies may fill a member to one and a half times its limit, and no further") {
  NodeOptions options = limited();
  options.replicas = 1;
  for (const std::uint64_t percent : {65U, 82U}) {
    Cluster cluster{{.nodes = 2, .node = options}};
    fill_to(cluster, 0, percent);
    const PendingStatus leave = cluster.leave_for_good(1);
    CHECK(rests(cluster));
    CHECK(leave.is_done() == (percent < 75));
    CHECK(cluster.node(0).status().unserved == 0);
    CHECK(space_of(cluster, 0).used_bytes > kLimitBytes);
    CHECK(space_of(cluster, 0).used_bytes <= kLimitBytes * 3 / 2);
  }
}

TEST_CASE("a small node without a weight takes what fits, and its join ends") {
  Cluster cluster{{.node = limited()}};
  fill_to(cluster, 0, 50);
  const std::size_t small = cluster.add_node(limited(kLimitBytes / 8));
  REQUIRE_FALSE(cluster.join_and_wait(small, 0));
  CHECK(rests(cluster));
  CHECK(is_whole(cluster));
  CHECK(space_of(cluster, small).used_bytes > kLimitBytes / 16);
  CHECK(warning_of(cluster, no_room_for_share).node == cluster.node(small).id());
  CHECK_NOTHROW(scenario::fill(cluster, 0, "new", 100));
}

TEST_CASE("writes that pile up behind a complete copy do not fill the learner above its level") {
  NodeOptions options = limited();
  options.partitions = 1;
  Cluster cluster{{.nodes = 1, .node = options}};
  cluster.table(0).put("first", "v");
  options.max_memory_bytes = kLimitBytes / 10;
  const std::size_t small = cluster.add_node(options);
  cluster.network().slow_one_way(cluster.address(small), cluster.address(0), 50ms);
  cluster.join(small, 0);
  REQUIRE(cluster.run_until([&] { return !cluster.node(0).map()->partitions[0].learners.empty(); }, 10s));
  cluster.run_for(10ms);  // the copy is complete, and its acknowledgement is on its way
  for (int i = 0; i < 100; ++i)
    cluster.table(0).put("k" + std::to_string(i), std::string(kValueBytes, 'v'));
  std::uint64_t most_bytes = 0;
  for (int i = 0; i < 200; ++i) {
    cluster.run_for(1ms);
    most_bytes = std::max(most_bytes, space_of(cluster, small).used_bytes);
  }
  CHECK(most_bytes > options.max_memory_bytes / 2);
  CHECK(most_bytes <= options.max_memory_bytes + kValueBytes);
  CHECK(rests(cluster));
  CHECK(warning_of(cluster, no_room_for_copies).count == 1);
}

TEST_CASE("a node whose entries do not fit fails to join, and keeps them") {
  Cluster cluster{{.nodes = 2, .node = limited(kLimitBytes / 2)}};
  bool is_foreseen = true;
  SUBCASE("before anything is copied") {}
  SUBCASE("on the way, if they might have replaced those of the cluster") {
    fill_to(cluster, 0, 30, "own");
    is_foreseen = false;
  }
  const std::size_t large = cluster.add_node(limited());
  const int entries = fill_to(cluster, large, is_foreseen ? 80 : 60);
  const Status refused = cluster.join_and_wait(large, 0);
  CHECK(refused.message.find("no room") != std::string::npos);
  CHECK((refused.message.find("nothing was copied") != std::string::npos) == is_foreseen);
  for (const std::size_t node : {0U, 1U})
    CHECK(space_of(cluster, node).used_bytes <= space_of(cluster, node).rescue_level_bytes);
  CHECK(cluster.node(large).status().statistics.entries == static_cast<std::uint64_t>(entries));
}

TEST_CASE("a force-removed member without room keeps all its entries, and serves them when the disk grows") {
  std::array<simulation::FiniteStore, 3> disks;
  disks.fill({.kind = simulation::FiniteStore::Kind::disk});
  ClusterOptions options = with_serving_leavers(durable(3));
  options.node.replicas = 1;
  options.on_new_process = [&](const NewProcess& process) {
    use_finite_store(process, disks.at(process.node), {[](const auto&...) {}, [](const auto&...) {}});
    return nullptr;
  };
  Cluster cluster(std::move(options));
  put_all(cluster, 0, 300, std::string(kValueBytes, 'v'));
  const StorageStatistics own = cluster.node(2).status().statistics;
  cluster.crash(2);
  cluster.run_for(3s);
  cluster.force_forget(0, "node2");
  cluster.run_for(3s);
  disks[2].limit_bytes = disks[2].used_bytes();
  cluster.restart(2);
  cluster.run_for(40s);
  CHECK_FALSE(cluster.node(2).is_ready());
  cluster.crash(2);
  disks[2].limit_bytes *= 3;
  cluster.restart(2);
  cluster.run_for(5s);
  CHECK(cluster.node(2).status().statistics == own);
}

TEST_CASE("a single node warns while it refuses puts") {
  Cluster cluster{{.nodes = 1, .node = limited()}};
  CHECK_THROWS_AS(fill_to(cluster, 0, 100), std::system_error);
  cluster.run_for(2s);
  CHECK(warning_of(cluster, puts_refused).node == cluster.node(0).id());
  cluster.table(0).erase("k0");
  cluster.table(0).erase("k1");
  cluster.run_for(2s);
  CHECK(cluster.node(0).status().warnings.empty());
}

TEST_CASE("the loss of a zone may not fit although that of each member does") {
  Cluster cluster{{.nodes = 4, .node = limited(), .on_new_process = [](const NewProcess& process) {
                     process.options.zone = process.node < 2 ? "east" : "west";
                     return nullptr;
                   }}};
  fill_to(cluster, 0, 52);
  CHECK(warning_of(cluster, no_room_for_member_loss).count == 0);
  CHECK(warning_of(cluster, no_room_for_zone_loss).count == 2);
}

TEST_CASE("shares follow the weights, and a new leader keeps them") {
  Cluster cluster{
      {.nodes = 4, .node = {.partitions = 64, .replicas = 2}, .on_new_process = [](const NewProcess& process) {
         process.options.weight = process.node < 2 ? 300 : 100;
         return nullptr;
       }}};
  for (std::size_t node = 0; node < 4; ++node) {
    CHECK(roles_of(cluster, node).primary == (node < 2 ? 24 : 8));
    CHECK(roles_of(cluster, node).backup == (node < 2 ? 24 : 8));
  }
  cluster.crash(0);
  CHECK(rests(cluster, 1));
  CHECK(roles_of(cluster, 1).primary == 38);
  CHECK(roles_of(cluster, 1).backup == 26);  // no member has two copies of a partition
  CHECK_THROWS_AS(Cluster({.node = {.weight = 0}}), std::invalid_argument);
}

}  // namespace
}  // namespace dht::testing::room
