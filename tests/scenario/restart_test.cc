// Restarts of nodes that store their entries on disk: of one, of several and of all, also with lost, old and copied
// disks.
#include <chrono>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/partitioner.h>
#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace dht::testing {
namespace {

using namespace std::chrono_literals;

/// Counts the bytes that are sent to a node on the replication lane.
class Meter {
 public:
  Meter(Cluster& cluster, std::size_t node) {
    cluster.network().set_filter(
        [this, to = cluster.address(node)](const Address&, const Address& at, Lane lane, Frame frame) {
          if (at == to && lane == Lane::replication) bytes_ += frame.payload.size();
          return true;
        });
  }
  std::size_t bytes() const noexcept { return bytes_; }

 private:
  std::size_t bytes_ = 0;
};

constexpr int kMany = 600;
const std::string kLong(1000, 'v');

}  // namespace

TEST_CASE("a node that is alone restarts with its id, its cluster and every acknowledged write") {
  Cluster cluster(durable(1));
  put_all(cluster, 0, 50, "a");
  const NodeId id = cluster.node(0).id();
  const ClusterId home = cluster.node(0).map()->cluster;
  cluster.crash(0);
  cluster.restart(0);
  CHECK(cluster.node(0).id() == id);
  REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready(); }, 1s));
  CHECK(cluster.node(0).map()->cluster == home);
  CHECK(cluster.node(0).map()->leader_term > 1);
  CHECK(found(cluster, 0, 50, "a") == 50);
  put_all(cluster, 0, 50, "b");
  CHECK(found(cluster, 0, 50, "b") == 50);
}

TEST_CASE("all nodes lose power at once, and come back with every acknowledged write") {
  Cluster cluster(durable(5));
  put_all(cluster, 0, 100, "a");
  for (std::size_t i = 0; i < 5; ++i)
    cluster.crash(i, MemoryNetwork::Crash::machine);
  cluster.run_for(10s);
  for (std::size_t i = 5; i-- > 0;) {
    cluster.restart(i);
    cluster.run_for(100ms);
  }
  REQUIRE(cluster.run_until([&] { return is_whole(cluster); }, 30s));
  for (std::size_t i = 0; i < 5; ++i)
    CHECK(found(cluster, i, 100, "a") == 100);
  put_all(cluster, 2, 100, "b");
  CHECK(found(cluster, 4, 100, "b") == 100);
}

TEST_CASE("after all nodes have restarted, again and again, the cluster map stops changing") {
  ClusterOptions options = durable(5, 3);
  options.node.partitions = 128;
  options.node.lease = 300ms;
  Cluster cluster(std::move(options));
  put_all(cluster, 0, 100, "a");
  for (int round = 0; round < 8; ++round) {
    CAPTURE(round);
    for (std::size_t i = 0; i < 5; ++i)
      cluster.crash(i);
    for (std::size_t i = 0; i < 5; ++i) {
      cluster.restart((i + static_cast<std::size_t>(round)) % 5);
      cluster.run_for(std::chrono::milliseconds(round * 40));
    }
    REQUIRE(cluster.run_until([&] { return is_whole(cluster); }, 30s));
    Revision revision = 0;
    Instant since{};
    const auto is_at_rest = [&] {
      const Instant now = cluster.timeline().now();
      if (std::exchange(revision, cluster.node(0).map()->revision) != cluster.node(0).map()->revision) since = now;
      return now - since > 3s;
    };
    CHECK(cluster.run_until(is_at_rest, 60s));
    CHECK(found(cluster, 4, 100, "a") == 100);
  }
}

TEST_CASE("a node that restarts before its lease ends goes on as the same member") {
  for (std::size_t who = 0; who < 3; ++who) {
    CAPTURE(who);
    Cluster cluster(durable(3));
    put_all(cluster, 0, 60, "a");
    cluster.crash(who);
    cluster.run_for(20ms);
    cluster.restart(who);
    REQUIRE(cluster.run_until([&] { return is_whole(cluster); }, 30s));
    CHECK(cluster.node(0).map()->nodes.size() == 3);
    CHECK(found(cluster, who, 60, "a") == 60);
    put_all(cluster, who, 60, "b");
    CHECK(found(cluster, (who + 1) % 3, 60, "b") == 60);
  }
}

TEST_CASE("a node that comes back after it was marked down is the same member and gets its share again") {
  for (std::size_t who = 0; who < 3; ++who) {
    CAPTURE(who);
    Cluster cluster(durable(3));
    put_all(cluster, 0, 60, "a");
    const NodeId id = cluster.node(who).id();
    cluster.crash(who);
    cluster.run_for(5s);
    put_all(cluster, (who + 1) % 3, 60, "b");
    cluster.restart(who);
    REQUIRE(cluster.run_until([&] { return cluster.node(who).is_ready() && is_whole(cluster); }, 30s));
    CHECK(cluster.node(who).id() == id);
    CHECK(cluster.node(0).map()->nodes.size() == 3);
    CHECK(found(cluster, who, 60, "b") == 60);
  }
}

TEST_CASE("with one copy of each entry, those of a node are there again when the node is back") {
  ClusterOptions options = durable(3);
  options.node.replicas = 1;
  Cluster cluster(std::move(options));
  put_all(cluster, 0, 60, "a");
  cluster.crash(1);
  cluster.run_for(5s);
  cluster.restart(1);
  REQUIRE(cluster.run_until([&] { return is_whole(cluster); }, 30s));
  CHECK(found(cluster, 0, 60, "a") == 60);
}

TEST_CASE("a node that left is still alone after a restart, with the entries that it kept") {
  Cluster cluster(with_serving_leavers(durable(3)));
  put_all(cluster, 0, 60, "a");
  REQUIRE_FALSE(cluster.leave_and_wait(2));
  const int kept = found(cluster, 2, 60, "a");
  CHECK(kept > 0);
  cluster.crash(2);
  cluster.restart(2);
  REQUIRE(cluster.run_until([&] { return cluster.node(2).is_ready(); }, 5s));
  CHECK(cluster.node(2).map()->nodes.size() == 1);
  CHECK(found(cluster, 2, 60, "a") == kept);
  CHECK(found(cluster, 0, 60, "a") == 60);
}

TEST_CASE("the last member does not join a node that left soon after the member's restart") {
  Cluster cluster(
      {.nodes = 0, .node = {.join = "node0:9876,node1:9876", .expect = 2, .partitions = 16}, .durable = true});
  cluster.add_node();
  cluster.add_node();
  REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready() && is_whole(cluster); }, 30s));
  put_all(cluster, 0, 60, "a");
  cluster.crash(0);
  cluster.restart(0);
  REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready() && is_whole(cluster); }, 30s));
  const ClusterId id = cluster.node(0).map()->cluster;
  REQUIRE_FALSE(cluster.leave_and_wait(1));
  cluster.run_for(70s);
  CHECK(cluster.node(0).map()->cluster == id);
  cluster.stop(1);
  CHECK(found(cluster, 0, 60, "a") == 60);
}

TEST_CASE("a node that loses power when its cluster has just removed it is alone after its restart") {
  int let_go_before = 0;
  for (auto delay = 0us; delay < 30ms; delay += 500us) {
    CAPTURE(delay.count());
    Cluster cluster(durable(2));
    put_all(cluster, 0, 20, "a");
    const ClusterId home = cluster.node(1).map()->cluster;
    const NodeId leaver = cluster.node(0).id();
    const PendingStatus left = cluster.leave(0);
    REQUIRE(cluster.run_until([&] { return cluster.node(1).map()->find(leaver) == nullptr; }, 10s));
    cluster.run_for(delay);
    cluster.crash(0, MemoryNetwork::Crash::machine);
    cluster.run_for(2s);
    cluster.restart(0);
    const ClusterMapPtr stored = cluster.node(0).map();
    if (stored->cluster == home && stored->find(leaver) == nullptr) ++let_go_before;
    REQUIRE(cluster.run_until([&] { return cluster.node(0).has_left(); }, 10s));
    cluster.run_for(1s);
    CHECK(cluster.node(0).map()->cluster != home);
    CHECK(found(cluster, 1, 20, "a") == 20);
    REQUIRE_FALSE(cluster.join_and_wait(0, 1));
    CHECK(found(cluster, 0, 20, "a") == 20);
  }
  CHECK(let_go_before > 0);
}

TEST_CASE("a member that comes back is sent only what it missed") {
  Cluster cluster(durable(3));
  put_all(cluster, 0, kMany, kLong);
  cluster.crash(2);
  cluster.run_for(5s);
  for (int i = 0; i < 20; ++i)
    cluster.table(0).put("key" + std::to_string(i), "new" + std::to_string(i));
  std::size_t missed = 0;
  SUBCASE("the others remember which keys were changed") { missed = 60'000; }
  SUBCASE("the others were restarted, too, and compare their entries with those of the member") {
    missed = 200'000;
    for (const std::size_t other : {0U, 1U}) {
      cluster.crash(other);
      cluster.restart(other);
      REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready() && cluster.node(1).is_ready(); }, 30s));
    }
  }
  cluster.restart(2);
  const Meter meter(cluster, 2);
  REQUIRE(cluster.run_until(
      [&] { return cluster.node(2).is_ready() && is_whole(cluster) && cluster.node(2).status().serving.size() >= 10; },
      30s));
  MESSAGE("sent: ", meter.bytes(), " bytes");
  CHECK(meter.bytes() < missed);
  for (int i = 0; i < 20; ++i)
    CHECK(cluster.table(2).get("key" + std::to_string(i))->value.view() == "new" + std::to_string(i));
  CHECK(found(cluster, 2, kMany, kLong) == kMany - 20);
}

TEST_CASE("unacknowledged writes that only one member has are replaced by the entries of the cluster") {
  ClusterOptions options = durable(3, 11);
  options.sync_delay = options.sync_delay_max = 1ms;
  Cluster cluster(std::move(options));
  put_all(cluster, 0, 60, "a");
  // Nothing that node 2 sends arrives any more, so only node 2 has these writes.
  cluster.network().set_filter(
      [&](const Address& from, const Address&, Lane, Frame) { return from != cluster.address(2); });
  int unknown = 0;
  for (int i = 0; i < 60; ++i) {
    cluster.table(2).put(
        "key" + std::to_string(i), "lost" + std::to_string(i), {.deadline = 50ms},
        [&](std::error_code error, WriteResult) { unknown += error == Errc::outcome_unknown ? 1 : 0; });
  }
  cluster.run_for(200ms);
  CHECK(unknown > 0);
  cluster.crash(2);
  cluster.network().set_filter([](const Address&, const Address&, Lane, Frame) { return true; });
  cluster.run_for(5s);
  put_all(cluster, 0, 60, "b");
  cluster.restart(2);
  REQUIRE(cluster.run_until([&] { return cluster.node(2).is_ready() && is_whole(cluster); }, 60s));
  CHECK(found(cluster, 2, 60, "b") == 60);
}

TEST_CASE("of three durable voters one may be down, and not two, however much later the second one stops") {
  Cluster cluster(durable(3));
  put_all(cluster, 0, 60, "a");
  stop_in_order(cluster, 0);
  cluster.run_for(1min);
  CHECK(cluster.node(1).map()->voters.size() == 3);
  put_all(cluster, 1, 60, "b");
  stop_in_order(cluster, 1);
  cluster.run_for(5s);
  CHECK_FALSE(cluster.node(2).is_ready());
  cluster.restart(0);
  REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready() && cluster.node(2).is_ready(); }, 10s));
  CHECK(found(cluster, 0, 60, "b") == 60);
}

/// Five nodes with three copies of each entry. The disk of node 1 is lost. For some partitions only node 1 had the last
/// writes: their keys are in `last`.
struct LastCopies {
  LastCopies() : cluster(make_options()) {
    put_all(cluster, 3, kKeys, "a");
    for (int i = 0; i < kKeys; ++i) {
      if (is_held(i, 0) && is_held(i, 1) && is_held(i, 2)) last.insert(i);
    }
    cluster.crash(0);
    cluster.run_for(3s);
    put_all(cluster, 3, kKeys, "b");
    cluster.crash(2);
    cluster.run_for(3s);
    put_all(cluster, 3, kKeys, "c");
    // The leader may have given a partition another copy meanwhile.
    std::erase_if(last, [this](int i) { return is_held(i, 3) || is_held(i, 4); });
    cluster.crash(1);
    cluster.disk(1).wipe();
  }
  bool is_held(int key, std::size_t node) {
    const ClusterMapPtr map = cluster.node(3).map();
    const PartitionId p = HashSlotPartitioner().partition_of("key" + std::to_string(key), map->settings.partitions);
    return map->partitions[p].is_held_by(cluster.node(node).id());
  }
  static ClusterOptions make_options() {
    ClusterOptions options = durable(5);
    options.node.replicas = 3;
    options.node.min_copies = 1;  // so that the last writes are on one copy
    options.node.return_patience = 10min;
    return options;
  }
  std::string expected(int i, const std::string& of_last) const {
    return (last.contains(i) ? of_last : "c") + std::to_string(i);
  }

  Status forget(std::string_view names) {
    const PendingStatus pending = cluster.force_forget(3, names);
    REQUIRE(cluster.run_until([&] { return pending.is_done(); }, 30s));
    return pending.status();
  }

  static constexpr int kKeys = 200;
  Cluster cluster;
  std::set<int> last;
};

TEST_CASE("partitions of a lost member go on with the furthest old copy, once all members have reported theirs") {
  LastCopies at;
  REQUIRE(at.last.size() > 5);
  at.cluster.restart(0);
  REQUIRE(
      at.cluster.run_until([&] { return at.cluster.node(0).is_ready() && scenario::is_down(at.cluster, 3, 1); }, 20s));
  const Status refused = at.forget("node1");
  CHECK(refused.code == Errc::conflict);
  CHECK_MESSAGE(refused.message.find("may have it: node2.") != std::string::npos, refused.message);
  std::string kept = "b";
  SUBCASE("the member that was missing is back") {
    at.cluster.restart(2);
    REQUIRE(at.cluster.run_until([&] { return at.cluster.node(2).is_ready(); }, 20s));
    const Status forgotten = at.forget("node1");
    CHECK_FALSE(forgotten);
    CHECK_MESSAGE(forgotten.message.find("go on with an older copy, 0 begin empty") != std::string::npos,
                  forgotten.message);
  }
  SUBCASE("the member that was missing is forgotten, too") {
    kept = "a";
    CHECK_FALSE(at.forget("node1,node2"));
  }
  REQUIRE(at.cluster.run_until([&] { return is_whole(at.cluster); }, 60s));
  for (int i = 0; i < LastCopies::kKeys; ++i)
    CHECK(at.cluster.table(4).get("key" + std::to_string(i))->value.view() == at.expected(i, kept));
}

TEST_CASE("a node whose directory belongs to another cluster refuses to join, says why, and stays a member there") {
  Cluster cluster(durable(2));
  put_all(cluster, 0, 20, "a");
  cluster.add_node();
  cluster.add_node();
  REQUIRE_FALSE(cluster.join_and_wait(3, 2));
  cluster.crash(1);
  cluster.restart(1);
  const auto join = cluster.join(1, "node2:9876,node3:9876", JoinGoal::all_peers);
  REQUIRE(cluster.run_until([&] { return join.is_done(); }, 30s));
  CHECK(join.status().code == Errc::incompatible);
  CHECK(join.status().message.find("belongs to cluster") != std::string::npos);
  REQUIRE(cluster.run_until([&] { return cluster.node(1).is_ready(); }, 30s));
  CHECK(found(cluster, 1, 20, "a") == 20);
  CHECK(cluster.node(2).map()->nodes.size() == 2);
}

TEST_CASE("a node that restarts at another address is the same member") {
  Cluster cluster(durable(3));
  put_all(cluster, 0, 60, "a");
  SUBCASE("one node restarts at another address") {
    cluster.crash(1);
    cluster.restart_at(1, {"elsewhere", 1});
  }
  SUBCASE("all nodes restart at other addresses, and are told the address of another one") {
    for (std::size_t i = 0; i < 3; ++i)
      cluster.crash(i);
    for (std::size_t i = 0; i < 3; ++i)
      cluster.restart_at(i, {"elsewhere" + std::to_string(i), 1});
    for (std::size_t i = 1; i < 3; ++i)
      cluster.join(i, 0);
    cluster.join(0, "elsewhere1:1,elsewhere2:1", JoinGoal::all_peers);
  }
  const auto is_known = [&](std::size_t i) {
    const NodeRecord* record = cluster.node(0).map()->find(cluster.node(i).id());
    return record != nullptr && record->address == cluster.address(i);
  };
  REQUIRE(cluster.run_until([&] { return is_whole(cluster) && is_known(0) && is_known(1) && is_known(2); }, 60s));
  CHECK(cluster.node(0).map()->nodes.size() == 3);
  CHECK(found(cluster, 2, 60, "a") == 60);
}

TEST_CASE("after a short cut a backup keeps the partitions that were not written meanwhile") {
  Cluster cluster(durable(3));
  put_all(cluster, 0, 200, "a");
  REQUIRE(cluster.node(0).map()->leader == cluster.node(0).id());
  const Revision before = cluster.node(0).map()->revision;
  cluster.network().cut(cluster.address(1), cluster.address(2));
  for (int i = 0; i < 10; ++i)
    cluster.table(0).put("key" + std::to_string(i), "b", [](std::error_code, WriteResult) {});
  REQUIRE(cluster.run_until([&] { return cluster.node(0).map()->revision != before; }, 10s));
  cluster.network().heal();
  cluster.run_for(30s);
  REQUIRE(is_whole(cluster));
  const Revision healed = cluster.node(0).map()->revision;
  put_all(cluster, 0, 200, "c");
  CHECK(cluster.node(0).map()->revision == healed);
}

TEST_CASE("a forget without a majority does not claim that nothing has happened") {
  Cluster cluster(durable(3));
  for (const std::size_t i : {2U, 1U}) {
    cluster.crash(i);
    cluster.run_for(std::chrono::seconds(3));
  }
  std::optional<Status> answer;
  cluster.node(0).forget("node2", [&](Status status) { answer = std::move(status); });
  REQUIRE(cluster.run_until([&] { return answer.has_value(); }, std::chrono::minutes(1)));
  CHECK(answer->code == Errc::outcome_unknown);
  cluster.restart(1);
  cluster.run_for(std::chrono::seconds(5));
  CHECK(cluster.node(0).map()->find_name("node2") == nullptr);
}

}  // namespace dht::testing
