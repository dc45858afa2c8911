// A minimum of copies: nothing is served below it, and nothing is lost with fewer members than it.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "../seeds.h"
#include "support/cluster_checks.h"
#include "support/durable_cluster.h"
#include "support/steady_writer.h"
#include "wire/stream.h"

namespace dht::testing {
namespace {

using namespace std::chrono_literals;

ClusterOptions three_copies(std::size_t nodes, std::uint32_t minimum, std::uint64_t seed = 7) {
  ClusterOptions options = durable(nodes, seed);
  options.node.replicas = 3;
  options.node.min_copies = minimum;
  return options;
}

std::ptrdiff_t lost_after_overlapping_absences(std::uint32_t minimum, std::uint64_t seed) {
  ClusterOptions options = three_copies(3, minimum, seed);
  options.node.move_bytes_per_s = 2000;
  Cluster cluster(std::move(options));
  SteadyWriter writer(cluster, 2);
  writer.write_for(200ms);
  cluster.crash(0);
  writer.write_for(4s);
  cluster.restart(0);
  cluster.crash(1);
  const std::size_t before = writer.answers().acknowledged.size();
  REQUIRE(writer.write_until([&] { return writer.answers().acknowledged.size() > before + 50; }));
  cluster.crash(2, MemoryNetwork::Crash::machine);
  cluster.disk(2).wipe();
  cluster.restart(1);
  REQUIRE(cluster.run_until(
      [&] { return cluster.node(0).is_ready() && cluster.node(1).is_ready() && scenario::is_down(cluster, 0, 2); },
      1min));
  REQUIRE_FALSE(outcome_of(cluster, cluster.force_forget(0, "node2")));
  REQUIRE(cluster.run_until([&] { return cluster.node(0).status().unserved == 0; }, 5min));
  return writer.count_lost(0);
}

TEST_CASE("a member returns as another crashes, and the third loses its disk") {
  for (std::uint64_t seed = 1; seed <= seeds(5); ++seed) {
    CAPTURE(seed);
    CHECK(lost_after_overlapping_absences(2, seed) == 0);
    CHECK(lost_after_overlapping_absences(1, seed) > 0);
  }
}

TEST_CASE("only the stop that ends the majority says so") {
  std::vector<std::string> warnings;
  ClusterOptions options = three_copies(3, 1);
  options.on_new_process = [&warnings](const NewProcess& process) {
    process.options.log = [&warnings](LogLevel, std::string_view line) {
      if (line.starts_with("this stop ends the majority")) warnings.emplace_back(line);
    };
    return nullptr;
  };
  Cluster cluster(std::move(options));
  cluster.run_for(10s);
  for (const std::size_t node : {2U, 1U}) {
    CHECK(warnings.empty());
    const PendingStatus aside = cluster.step_aside(node);
    REQUIRE(cluster.run_until([&] { return aside.is_done(); }, 1min));
    cluster.stop(node);
    cluster.run_for(3s);
  }
  REQUIRE(warnings.size() == 1);
  CHECK(warnings[0].find("stopped: node1, node2.") != std::string::npos);
  CHECK_FALSE(cluster.node(0).is_ready());
}

TEST_CASE("with three copies and a minimum of two, a rolling restart fails no request, and a crash refuses none") {
  Cluster cluster(three_copies(3, 2));
  SteadyWriter writer(cluster, 0);
  for (std::size_t node = 0; node < 3; ++node) {
    writer.use((node + 1) % 3);
    writer.write_for(200ms);
    const PendingStatus aside = cluster.step_aside(node);
    REQUIRE(writer.write_until([&] { return aside.is_done(); }));
    writer.write_for(50ms);
    cluster.stop(node);
    writer.write_for(500ms);
    cluster.restart(node);
    REQUIRE(writer.write_until([&] { return is_whole(cluster); }));
  }
  CHECK(writer.answers().unknown == 0);
  cluster.crash(2);
  writer.write_for(8s);
  CHECK(writer.answers().refused == 0);
  CHECK(writer.count_lost(0) == 0);
}

/// Five members in memory and one partition. Its primary acknowledges "safe" with one backup, and then loses that
/// backup while a write of "unsafe" is in flight. No copy to another member gets beyond its first message.
struct ShortPartition {
  ShortPartition() {
    const PartitionRecord record = cluster.node(0).map()->partitions[0];
    for (std::size_t node = 0; node < cluster.size(); ++node) {
      const NodeId id = cluster.node(node).id();
      (id == record.primary      ? primary
       : id == record.backups[0] ? first_backup
       : id == record.backups[1] ? last_backup
                                 : bystander) = node;
    }
    cluster.network().set_filter([this](const Address& from, const Address& to, Lane lane, Frame frame) {
      if (lane != Lane::replication || from != cluster.address(primary) || open.contains(to)) return true;
      const auto piece = wire::decode_stream_piece(frame.payload);
      return !piece || piece->index == 1;
    });
    open = {cluster.address(last_backup)};
    cluster.pause(first_backup);
    REQUIRE(cluster.run_until([&] { return scenario::is_down(cluster, primary, first_backup); }, 1min));
    cluster.table(primary).put("key", "safe");
    cluster.resume(first_backup);
    cluster.run_for(2s);
    open.clear();
    cluster.pause(last_backup);
    cluster.table(primary).put("key", "unsafe", {.deadline = 1min},
                               [this](std::error_code error, WriteResult) { answer = error; });
    REQUIRE(cluster.run_until([&] { return cluster.node(primary).map()->partitions[0].backups.empty(); }, 1min));
    cluster.run_for(100ms);
  }

  void lose_primary() {
    cluster.crash(primary);
    REQUIRE(cluster.run_until([&] { return scenario::is_down(cluster, bystander, primary); }, 1min));
  }
  Status forget_primary() {
    return outcome_of(cluster, cluster.force_forget(bystander, "node" + std::to_string(primary)));
  }

  std::optional<std::error_code> answer;
  std::set<Address> open;
  Cluster cluster{{.nodes = 5, .node = {.partitions = 1, .replicas = 3, .min_copies = 2}}};
  std::size_t primary = 0;
  std::size_t first_backup = 0;
  std::size_t last_backup = 0;
  std::size_t bystander = 0;
};

TEST_CASE_FIXTURE(ShortPartition, "a short partition acknowledges a write in flight only when it has another copy") {
  CHECK_FALSE(answer);
  open = {cluster.address(last_backup)};
  cluster.resume(last_backup);
  REQUIRE(cluster.run_until([&] { return answer.has_value(); }, 10s));
  CHECK_FALSE(*answer);
  CHECK(cluster.node(primary).map()->partitions[0].holders() == 2);
}

TEST_CASE_FIXTURE(ShortPartition, "a short partition serves no read, and says why") {
  std::error_code error;
  CHECK_FALSE(cluster.table(bystander).get("another key", {.deadline = 200ms}, error));
  CHECK(error == Errc::not_applied);
  CHECK(cluster.node(bystander).explain(error).find("fewer copies than the minimum of 2") != std::string::npos);
  const NodeStatus status = cluster.node(bystander).status();
  CHECK(status.below_minimum == 1);
  CHECK(status.unserved == 1);
}

TEST_CASE_FIXTURE(ShortPartition, "the copy that a member in memory keeps of a short partition survives a new copy") {
  cluster.resume(last_backup);
  const NodeId id = cluster.node(last_backup).id();
  REQUIRE(cluster.run_until([&] { return cluster.node(primary).map()->partitions[0].has_learner(id); }, 1min));
  cluster.run_for(100ms);
  lose_primary();
  REQUIRE_FALSE(forget_primary());
  CHECK(scenario::read(cluster, bystander, "key") == "safe");
}

TEST_CASE_FIXTURE(ShortPartition,
                  "the primary of a short partition is not forgotten while a member in memory is down") {
  lose_primary();
  CHECK(forget_primary().code == Errc::conflict);
  cluster.resume(last_backup);
  REQUIRE(cluster.run_until([&] { return !scenario::is_down(cluster, bystander, last_backup); }, 1min));
  REQUIRE_FALSE(forget_primary());
  CHECK(scenario::read(cluster, bystander, "key") == "safe");
}

TEST_CASE_FIXTURE(ShortPartition, "a member in memory keeps the last copy when the minimum is lowered") {
  const auto bring_back = [&] {
    cluster.resume(last_backup);
    REQUIRE(cluster.run_until([&] { return !scenario::is_down(cluster, bystander, last_backup); }, 1min));
  };
  const auto lower = [&] { REQUIRE_FALSE(outcome_of(cluster, cluster.set_copies(bystander, {.min_copies = 1}))); };
  lose_primary();
  SUBCASE("after its return") {
    bring_back();
    lower();
  }
  SUBCASE("before its return") {
    lower();
    bring_back();
  }
  cluster.run_for(1s);
  REQUIRE_FALSE(forget_primary());
  CHECK(scenario::read(cluster, bystander, "key") == "safe");
}

TEST_CASE("a cluster with a minimum serves nothing before it has enough members, and keeps what they bring") {
  Cluster cluster(three_copies(1, 2));
  cluster.run_for(2s);
  CHECK(cluster.node(0).map()->least_protocol == kNewestProtocol);
  CHECK_FALSE(cluster.node(0).is_ready());
  CHECK(cluster.node(0).status().outage.find("needs 2 running members") != std::string::npos);
  std::error_code error;
  cluster.table(0).put("early", "v", {.deadline = 100ms}, error);
  CHECK(error == Errc::not_applied);

  const std::size_t guest = cluster.add_node({.partitions = 32});
  put_all(cluster, guest, 200, "brought");
  REQUIRE_FALSE(cluster.join_and_wait(guest, 0));
  CHECK(cluster.node(0).is_ready());
  CHECK(found(cluster, 0, 200, "brought") == 200);
  CHECK(scenario::read(cluster, 0, "early") == "nothing");
}

TEST_CASE("a node with entries joins while its first writes make the partitions short") {
  ClusterOptions options = three_copies(3, 3);
  options.node.replicas = 4;
  options.durable = true;
  Cluster cluster(std::move(options));
  REQUIRE(cluster.run_until([&] { return cluster.node(0).status().unserved == 0; }, 1min));
  cluster.run_for(2s);
  cluster.crash(2);
  cluster.run_for(3s);
  const std::size_t guest = cluster.add_node({.partitions = 32});
  put_all(cluster, guest, 200, "brought");
  REQUIRE_FALSE(cluster.join_and_wait(guest, 0));
  CHECK(found(cluster, 0, 200, "brought") == 200);
}

TEST_CASE("no member leaves if the others are too few for the minimum") {
  Cluster cluster(three_copies(3, 2));
  put_all(cluster, 0, 100, "v");
  REQUIRE_FALSE(cluster.leave_and_wait(2));
  CHECK(cluster.node(0).status().members.front().needed_for_minimum == 32);
  const Status refused = cluster.leave_and_wait(1);
  CHECK(refused.code == Errc::not_applied);
  CHECK(refused.message.find("needs 2 other members") != std::string::npos);
  CHECK(found(cluster, 1, 100, "v") == 100);
  REQUIRE_FALSE(cluster.join_and_wait(2, 0));
  CHECK_FALSE(cluster.leave_and_wait(1));
}

TEST_CASE("impossible options for the minimum are refused") {
  const auto start = [](NodeOptions options, bool syncs = true) {
    const Cluster cluster({.nodes = 1, .node = std::move(options), .durable = true, .syncs_answers = syncs});
  };
  using doctest::Contains;
  CHECK_THROWS_WITH_AS(start({.replicas = 2, .min_copies = 2}), Contains("not possible with --replicas 2"),
                       std::invalid_argument);
  CHECK_THROWS_WITH_AS(start({.replicas = 3, .min_copies = 0}), Contains("minimum of 0"), std::invalid_argument);
  CHECK_NOTHROW(start({.replicas = 3, .keep_protocol = true, .min_copies = 2}));
  CHECK_THROWS_WITH_AS(start({.replicas = 3, .min_copies = 2}, false), Contains("--sync none"), std::invalid_argument);

  Cluster cluster(three_copies(1, 1));
  const Status refused = cluster.join_and_wait(cluster.add_node({.partitions = 32, .replicas = 3, .min_copies = 2}), 0);
  CHECK(refused.code == Errc::incompatible);
  CHECK(refused.message.find("dht set-copies") != std::string::npos);
}

}  // namespace
}  // namespace dht::testing
