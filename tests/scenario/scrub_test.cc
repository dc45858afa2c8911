// The scrub, damaged files, and wrong wall clocks.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <dht/storage_decorator.h>
#include <dht/testing/cluster.h>
#include <dht/testing/faulty_storage.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing::scrub {
namespace {

using namespace std::chrono_literals;
using enum CopyFault::Stage;

StoredPartitionId place_of(Cluster& cluster, const std::string& key, std::size_t node = 0) {
  const ClusterMapPtr map = cluster.node(node).map();
  return {map->table(), HashSlotPartitioner().partition_of(key, map->settings.partitions)};
}

/// Stores an entry whose primary is `primary`, and of which `holder` has a copy.
std::string put_key_on(Cluster& cluster, std::size_t primary, std::size_t holder) {
  for (int i = 0;; ++i) {
    std::string key = "{" + std::to_string(i) + "}";
    const PartitionRecord record = cluster.node(0).map()->partitions[place_of(cluster, key).partition];
    if (record.primary != cluster.node(primary).id() || !record.is_held_by(cluster.node(holder).id())) continue;
    cluster.table(0).put(key, "right");
    return key;
  }
}

std::string flip_on(Cluster& cluster, std::size_t primary, std::size_t holder) {
  std::string key = put_key_on(cluster, primary, holder);
  cluster.disk(holder).flip_bit(place_of(cluster, key), key);
  return key;
}

CopyFault fault_of(Cluster& cluster, std::size_t node) {
  const NodeStatus status = cluster.node(node).status();
  const auto found = std::ranges::find(status.copy_faults, status.id, &CopyFault::node);
  return found != status.copy_faults.end() ? *found : CopyFault{};
}

bool reaches(Cluster& cluster, std::size_t node, CopyFault::Stage stage) {
  for (int i = 0; i < 400 && fault_of(cluster, node).stage != stage; ++i)
    cluster.run_for(100ms);
  return fault_of(cluster, node).stage == stage;
}

std::string value_of(Cluster& cluster, std::size_t node, const std::string& key) {
  std::error_code error;
  const auto entry = cluster.table(node).get(key, error);
  return error ? "refused" : entry ? std::string(entry->value.view()) : "absent";
}

TEST_CASE("a requested scrub compares every partition once, on disk and in memory") {
  for (const bool is_durable : {true, false}) {
    Cluster cluster{{.durable = is_durable}};
    put_all(cluster, 0, 200, "v");
    const ScrubRequest request = cluster.node(1).verify();
    put_all(cluster, 0, 200, "w");
    cluster.run_for(3s);
    std::uint32_t compared = 0;
    for (std::size_t node = 0; node < 3; ++node) {
      const NodeStatus status = cluster.node(node).status();
      CHECK(status.scrub.completed == request);
      CHECK(status.copy_faults.empty());
      compared += status.scrub.compared_partitions;
    }
    CHECK(compared == 64);
  }
}

TEST_CASE("a regular pass keeps its rate, and continues after a restart") {
  ClusterOptions options = durable(1);
  options.node.scrub_interval = 3min;
  options.node.lease = 4s;
  options.node.scrub_bytes_per_s = 1000;
  Cluster cluster(std::move(options));
  cluster.run_for(2min);
  CHECK_FALSE(cluster.node(0).status().scrub.is_running);
  cluster.run_for(160s);  // 32 empty partitions take 131 s
  CHECK(cluster.node(0).status().scrub.is_running);
  cluster.crash(0);
  cluster.restart(0);
  cluster.run_for(5s);
  CHECK(cluster.node(0).status().scrub.age_ms > 280'000);
  cluster.run_for(60s);
  CHECK(cluster.node(0).status().scrub.age_ms < 60'000);
}

TEST_CASE("a pass that could compare nothing keeps the age, and is repeated") {
  ClusterOptions options = durable(3);
  options.node.replicas = 3;
  options.node.partitions = 1;
  options.node.scrub_interval = 40s;
  Cluster cluster(std::move(options));
  REQUIRE(cluster.node(0).status().serving.size() == 1);
  const auto scrub = [&] { return cluster.node(0).status().scrub; };
  cluster.crash(2);
  cluster.run_for(50s);
  REQUIRE(scrub().compared_partitions == 0);
  CHECK(cluster.node(1).status().scrub.age_ms < 20'000);  // it is no primary, and has nothing to compare
  CHECK_FALSE(scrub().is_running);
  CHECK(scrub().age_ms > 45'000);

  const ScrubRequest request = cluster.node(0).verify();
  cluster.run_for(2s);
  CHECK(scrub().completed == request);
  CHECK(scrub().age_ms > 45'000);

  cluster.restart(2);
  cluster.run_for(15s);
  CHECK(scrub().compared_partitions > 0);
  CHECK(scrub().age_ms < 15'000);
}

TEST_CASE("a damaged member hands over, keeps its vote and its copies, and may then be replaced") {
  ClusterOptions options = durable(3);
  options.node.scrub_interval = 20s;
  options.node.min_copies = 1;  // otherwise the missing member's copies are named before its vote
  Cluster cluster(std::move(options));
  put_all(cluster, 0, 100, "v");
  SUBCASE("the scrub finds it on a backup") { flip_on(cluster, 1, 0); }
  SUBCASE("a client finds it on a primary") { CHECK(value_of(cluster, 1, flip_on(cluster, 0, 0)) == "right"); }
  const auto stored = cluster.disk(0).entries();
  REQUIRE(reaches(cluster, 0, replaceable));
  cluster.run_for(20s);
  CHECK(cluster.node(0).is_ready());
  CHECK(cluster.node(0).status().serving.empty());

  cluster.crash(2);
  CHECK(reaches(cluster, 0, needs_voters));
  CHECK(found(cluster, 0, 100, "v") == 100);
  cluster.restart(2);
  REQUIRE(reaches(cluster, 0, replaceable));
  cluster.crash(0);
  auto kept = cluster.disk(0).entries();
  CHECK(std::ranges::all_of(stored, [&](const auto& partition) { return kept[partition.first] == partition.second; }));
  cluster.disk(0).wipe();
  cluster.restart(0);
  REQUIRE_FALSE(cluster.join_and_wait(0, 1));
  cluster.run_for(2s);
  CHECK(is_whole(cluster));
  CHECK(cluster.node(0).status().copy_faults.empty());
}

TEST_CASE("a forwarded write that meets damage waits for the hand-over, and is applied once") {
  Cluster cluster(durable(3));
  const std::string key = put_key_on(cluster, 0, 0);
  cluster.table(0).put(key, "1");
  cluster.disk(0).flip_bit(place_of(cluster, key), key);
  CHECK(cluster.table(1).increment(key) == 2);
  CHECK(value_of(cluster, 2, key) == "2");
}

TEST_CASE("two members with damage in different partitions lose nothing") {
  Cluster cluster(durable(2));
  const std::string hidden = flip_on(cluster, 1, 1);
  const std::string met = flip_on(cluster, 0, 0);
  CHECK(value_of(cluster, 1, met) == "right");
  REQUIRE(reaches(cluster, 0, needs_member));
  CHECK(value_of(cluster, 0, hidden) == "right");
  REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 0));
  cluster.run_for(10s);
  // The second damage may be found after both have become voters. They must then be replaced in turn.
  const bool are_both_voters = cluster.node(2).map()->voters.size() == 3;
  const std::multiset stages{fault_of(cluster, 0).stage, fault_of(cluster, 1).stage};
  CHECK(stages == std::multiset{replaceable, are_both_voters ? needs_voters : replaceable});
  CHECK(cluster.node(2).status().serving.size() == 32);
  CHECK(value_of(cluster, 2, hidden) == "right");
  CHECK(value_of(cluster, 2, met) == "right");
}

TEST_CASE("a leaving backup takes over from a primary that cannot copy the partition") {
  Cluster cluster(durable(4));
  const std::string key = flip_on(cluster, 1, 1);
  const NodeId backup = cluster.node(0).map()->partitions[place_of(cluster, key).partition].backups.front();
  std::size_t leaver = 0;
  while (cluster.node(leaver).id() != backup)
    ++leaver;
  const PendingStatus leave = cluster.leave(leaver);
  cluster.run_for(15s);
  CHECK(leave.is_done());
  CHECK(value_of(cluster, 1, key) == "right");
}

TEST_CASE("of two damaged voters only one may be replaced at a time") {
  Cluster cluster(durable(3));
  flip_on(cluster, 2, 0);
  flip_on(cluster, 2, 1);
  cluster.node(2).verify();
  cluster.run_for(10s);
  CHECK(std::set{fault_of(cluster, 0).stage, fault_of(cluster, 1).stage} == std::set{needs_voters, replaceable});
}

TEST_CASE("a damaged last copy serves what it can read, until its other holder returns") {
  Cluster cluster(with_two_copies(durable(3)));
  const std::string key = flip_on(cluster, 2, 1);
  cluster.table(0).put(key + "neighbour", "right");
  cluster.crash(2);
  REQUIRE(reaches(cluster, 1, last_copy));
  CHECK(fault_of(cluster, 1).partitions == std::vector{place_of(cluster, key).partition});
  CHECK(value_of(cluster, 0, key) == "refused");
  const Revision revision = cluster.node(0).map()->revision;
  CHECK(value_of(cluster, 0, key + "neighbour") == "right");
  cluster.run_for(20s);
  CHECK(cluster.node(0).map()->revision == revision);
  cluster.restart(2);
  CHECK(reaches(cluster, 1, replaceable));
  CHECK(value_of(cluster, 0, key) == "right");
}

/// `holder` must be down, and node 0 must run.
void falsify_on(Cluster& cluster, std::size_t holder, const std::string& key) {
  const auto storage = cluster.disk(holder).open(cluster.scheduler(0), {});
  const auto partition =
      storage->open(place_of(cluster, key), {.scan_seed = cluster.node(0).map()->settings.scan_seed});
  const StorageChange wrong{.key = key, .value = "wrong", .version = 1};
  REQUIRE(partition->apply({&wrong, 1}, partition->state(), nullptr));
}

TEST_CASE("copies that differ are reported, also after a restart, and neither is overwritten") {
  Cluster cluster(durable(3));
  const std::string key = put_key_on(cluster, 0, 1);
  const StoredPartitionId place = place_of(cluster, key);
  cluster.crash(1);
  falsify_on(cluster, 1, key);
  cluster.restart(1);
  cluster.run_for(10s);
  cluster.node(2).verify();
  for (const std::size_t node : {0U, 1U, 2U}) {
    cluster.run_for(8s);
    const auto faults = cluster.node(2).status().copy_faults;
    REQUIRE(faults.size() == 1);
    CHECK(faults[0].kind == CopyFault::Kind::different);
    CHECK(faults[0].partitions == std::vector{place.partition});
    cluster.crash(node);
    cluster.restart(node);
  }
  CHECK(cluster.disk(0).entries()[{place.cluster, place.partition}][key].value.view() == "right");
  CHECK(cluster.disk(1).entries()[{place.cluster, place.partition}][key].value.view() == "wrong");
}

TEST_CASE("a wrong copy that has moved away stays listed until it is dropped, because a crash would bring it back") {
  constexpr std::size_t kPartitions = 8;
  FaultyStorage* faulty = nullptr;
  ClusterOptions options = durable(3);
  options.node.partitions = kPartitions;
  options.on_new_process = [&faulty](const NewProcess& process) -> std::shared_ptr<void> {
    if (process.node != 1) return nullptr;
    const auto storage = std::make_shared<FaultyStorage>(
        process.scheduler, std::make_unique<StorageDecorator>(process.parts.storage.get()));
    process.parts.storage = faulty = storage.get();
    return storage;
  };
  Cluster cluster(std::move(options));
  const auto listed_after_scrub = [&] {
    cluster.run_for(10s);
    cluster.node(0).verify();
    cluster.run_for(10s);
    std::set<PartitionId> listed;
    for (const CopyFault& fault : cluster.node(0).status().copy_faults)
      listed.insert(fault.partitions.begin(), fault.partitions.end());
    return listed.size();
  };
  for (int i = 0; i < 50; ++i)
    cluster.table(0).put(std::to_string(i), "right");
  cluster.crash(1);
  for (int i = 0; i < 50; ++i)
    falsify_on(cluster, 1, std::to_string(i));
  cluster.restart(1);
  listed_after_scrub();  // a pass leaves out a partition that the wrong node hands over meanwhile
  REQUIRE(listed_after_scrub() == kPartitions);

  faulty->hold(FaultyStorage::Call::drop);
  REQUIRE_FALSE(cluster.join_and_wait(cluster.add_node(), 0));
  CHECK(listed_after_scrub() == kPartitions);
  const std::size_t moved = faulty->held();
  REQUIRE(moved != 0);
  faulty->release(FaultyStorage::Call::drop);
  CHECK(listed_after_scrub() == kPartitions - moved);
}

TEST_CASE("the status names a member whose wall clock is more than a minute off, even the leader of two") {
  for (const std::size_t nodes : {2U, 3U}) {
    Cluster cluster{{.nodes = nodes}};
    for (const auto offset : {86'400s, -70s, 50s}) {
      cluster.scheduler(0).set_wall_offset(offset);
      cluster.run_for(1s);
      const auto warnings = cluster.node(1).status().warnings;
      REQUIRE(warnings.size() == (offset == 50s ? 0 : 1));
      if (warnings.empty()) continue;
      CHECK(warnings[0].node == cluster.node(0).id());
      CHECK(std::chrono::round<std::chrono::seconds>(warnings[0].clock_ahead_ms * 1ms) == offset);
    }
  }
}

}  // namespace
}  // namespace dht::testing::scrub
