// A static membership with durable storage, and beside peers with other lists. Other memberships that break a rule.
#include <chrono>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <dht/cluster_membership.h>
#include <dht/mirror.h>
#include <dht/subscription.h>

#include "support/static_nodes.h"
#include "wire/static_list.h"

namespace dht::testing {
namespace {

using namespace std::chrono_literals;

class WithOrigin final : public MembershipDecorator {
 public:
  WithOrigin(std::unique_ptr<Membership> inner, MembershipOrigin origin)
      : MembershipDecorator(std::move(inner)), origin_(origin) {}
  MembershipOrigin origin() const override { return origin_; }

 private:
  MembershipOrigin origin_;
};

/// Release 0.4.0 has no `is_static`: it tells no list, stores no record, and its cluster time is the uptime.
constexpr MembershipOrigin kOriginOfOldRelease{};

struct StaticCluster {
  static constexpr int kEntries = 24;

  /// For the next process.
  struct Arguments {
    std::uint64_t size = 1;  ///< zero for the default membership
    ClusterId cluster{7};
    ClusterSettings settings{.partitions = 8};
    NodeId id{};
    std::optional<MembershipOrigin> origin{};
    std::chrono::milliseconds wall_offset{0};
    NodeId last_listed{};  ///< replaces the last id of the list
  };

  explicit StaticCluster(Duration most_uptime = 1000h, std::uint64_t seed = 1)
      : cluster({.nodes = 0,
                 .seed = seed,
                 .node = {},
                 .durable = true,
                 .sync_delay = 1ms,
                 .sync_delay_max = 5ms,
                 .clock_offset_max = most_uptime,
                 .on_new_process = [this](const NewProcess& process) { return set_parts(process); }}) {}

  std::shared_ptr<void> set_parts(const NewProcess& process) {
    if (next.size == 0) return nullptr;
    process.scheduler.set_wall_offset(next.wall_offset);
    process.options.id = next.id;
    process.options.log = [this](LogLevel, std::string_view line) { log += line; };
    auto nodes = static_nodes(next.size);
    if (next.last_listed) nodes.back().id = next.last_listed;
    auto membership = make_static_membership(next.cluster, next.settings, std::move(nodes));
    if (next.origin) membership = std::make_unique<WithOrigin>(std::move(membership), *next.origin);
    return inject(process, std::move(membership));
  }

  /// Adds node `i`, or restarts it after a power cut.
  void start(std::size_t i, Arguments arguments) {
    next = std::move(arguments);
    if (i < cluster.size() && cluster.is_running(i)) cluster.crash(i);
    i < cluster.size() ? cluster.restart(i) : void(cluster.add_node());
  }
  auto stored_entries() {
    auto partitions = cluster.disk(0).entries();
    std::erase_if(partitions, [](const auto& partition) { return partition.second.empty(); });
    return partitions;
  }
  void check_refusal(const Arguments& arguments, const char* reason) {
    const auto before = stored_entries();
    CHECK_THROWS_WITH_AS(start(0, arguments), doctest::Contains(reason), std::invalid_argument);
    CHECK(stored_entries() == before);
  }

  /// Returns the number of acknowledged writes.
  int write(std::size_t i) {
    int written = 0;
    for (int key = 0; key < kEntries; ++key) {
      std::error_code error;
      cluster.table(i).put(std::to_string(key), "v", {.deadline = 2s}, error);
      written += error ? 0 : 1;
    }
    return written;
  }
  int found(std::size_t i) {
    int count = 0;
    for (int key = 0; key < kEntries; ++key)
      count += cluster.table(i).get(std::to_string(key)).value_or(Entry{}).value == "v" ? 1 : 0;
    return count;
  }
  auto minutes_left() {
    const Entry entry = cluster.table(0).get("ttl").value_or(Entry{});
    return std::chrono::round<std::chrono::minutes>(entry.ttl.value_or(0ms)).count();
  }
  bool has_logged(const char* text) const { return log.find(text) != std::string::npos; }

  Arguments next;
  std::string log;
  Cluster cluster;
};

TEST_CASE("static nodes keep their entries through power cuts, also during a start, and their terms grow") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    StaticCluster nodes(1000h, seed);
    Epoch term = 0;
    for (int round = 0; round < 3; ++round) {
      nodes.start(0, {.size = 2});
      nodes.start(1, {.size = 2});
      nodes.cluster.run_for(std::chrono::milliseconds(seed));
      nodes.start(0, {.size = 2});
      CHECK(nodes.found(1) == (round == 0 ? 0 : StaticCluster::kEntries));
      CHECK(nodes.write(0) == StaticCluster::kEntries);
      const Epoch before = std::exchange(term, nodes.cluster.node(0).map()->partitions[0].primary_term);
      CHECK(term > before);
    }
  }
}

TEST_CASE_FIXTURE(StaticCluster, "a static node refuses entries that do not fit its list, and keeps them") {
  Arguments first{.size = 2};
  SUBCASE("written by this release") {}
  SUBCASE("written by 0.4.0") { first.origin = kOriginOfOldRelease; }
  start(0, first);
  start(1, first);
  REQUIRE(write(0) == kEntries);
  check_refusal({.size = 1}, "do not fit the static membership");
  check_refusal({.size = 3}, "does not give it to this node");
  check_refusal({.size = 2, .id = NodeId{2}}, "does not give it to this node");
  check_refusal({.size = 2, .cluster = ClusterId{8}}, "belong to cluster");
  check_refusal({.size = 2, .settings = {.partitions = 4}}, "`partitions` is 4");
  check_refusal({.size = 2, .settings = {.partitions = 16}}, "do not fit the static membership");
  start(0, {.size = 2});
  CHECK(found(0) == kEntries);
}

TEST_CASE_FIXTURE(StaticCluster, "a static node refuses settings with which it would not find its entries") {
  start(0, {});
  REQUIRE(write(0) == kEntries);
  check_refusal({.settings = {.partitions = 8, .scan_seed = 1}}, "scan_seed");
  check_refusal({.settings = {.partitions = 8, .partitioner = "other"}}, "written with the partitioner");
}

TEST_CASE_FIXTURE(StaticCluster, "a wrong seed at the first start after 0.4.0 can be corrected") {
  start(0, {.origin = kOriginOfOldRelease});
  REQUIRE(write(0) == kEntries);
  start(0, {.settings = {.partitions = 8, .scan_seed = 1}});
  cluster.run_for(1s);
  start(0, {});
  CHECK(has_logged("scan_seed"));
  CHECK(found(0) == kEntries);
}

TEST_CASE_FIXTURE(StaticCluster, "the static and the default membership refuse each other's entries") {
  SUBCASE("static first") {
    start(0, {});
    REQUIRE(write(0) == kEntries);
    check_refusal({.size = 0}, "has entries of a static membership");
  }
  SUBCASE("default first") {
    start(0, {.size = 0});
    REQUIRE(write(0) == kEntries);
    const ClusterMapPtr map = cluster.node(0).map();
    check_refusal({.cluster = map->cluster, .settings = map->settings}, "written with the default membership");
  }
}

TEST_CASE_FIXTURE(StaticCluster, "the TTLs of a static node go on across a reboot") {
  start(0, {});
  cluster.table(0).put("ttl", "v", {.ttl = 60min});
  cluster.crash(0);
  cluster.run_for(10min);
  start(0, {});
  CHECK(minutes_left() == 50);
  cluster.run_for(121s);
  start(0, {.wall_offset = -24h});
  CHECK(minutes_left() == 48);
  cluster.scheduler(0).set_wall_offset(0ms);
  cluster.run_for(2s);
  start(0, {});
  CHECK(minutes_left() == 48);
  cluster.crash(0);
  cluster.run_for(49min);
  start(0, {});
  CHECK(!cluster.table(0).get("ttl"));
}

TEST_CASE_FIXTURE(StaticCluster, "a static node opens a recorded partition of 0.4.0") {
  // The state of a partition is all that this release stores beside the entries.
  const std::string hex =
      "0201000000000000000000000000000000000001000000000000000000000000000000030000"
      "000000000000001a09a1cba201010000000100000000000000010000000000000000000000";
  constexpr Version kLastVersion = 0x01a2'cba1'091a'0000;
  std::string state;
  for (std::size_t i = 0; i < hex.size(); i += 2)
    state += static_cast<char>(std::stoi(hex.substr(i, 2), nullptr, 16));
  start(0, {});
  cluster.stop(0);
  cluster.disk(0).wipe();
  {
    ManualScheduler scheduler;
    const StorageChange put{.key = "key", .value = "old", .version = kLastVersion};
    REQUIRE(cluster.disk(0).open(scheduler, {})->open(ClusterId{7}, 0)->apply({&put, 1}, state, nullptr).has_value());
  }
  start(0, {.settings = {.partitions = 1}});
  CHECK(cluster.table(0).get("key").value_or(Entry{}).value == "old");
  CHECK(cluster.table(0).put("other", "new").version > kLastVersion);
}

TEST_CASE("a static node keeps the TTLs of 0.4.0") {
  StaticCluster nodes(0h);
  nodes.cluster.run_for(100h);
  nodes.start(0, {.origin = kOriginOfOldRelease});
  nodes.cluster.table(0).put("ttl", "v", {.ttl = 60min});
  for (const int minutes : {50, 40}) {
    nodes.cluster.crash(0);
    nodes.cluster.run_for(10min);
    nodes.start(0, {});
    CHECK(nodes.minutes_left() == minutes);
  }
}

TEST_CASE_FIXTURE(StaticCluster, "static nodes that start with different lists take no write until these agree") {
  Arguments wrong{.size = 2};
  SUBCASE("a longer list") { wrong.size = 3; }
  SUBCASE("more partitions") { wrong.settings.partitions = 16; }
  SUBCASE("the same id") { wrong.id = NodeId{1}; }
  start(0, {.size = 2});
  start(1, wrong);
  CHECK(write(1) == 0);
  CHECK(has_logged("refuse each other"));
  CHECK(cluster.node(1).status().outage.find("node0") != std::string::npos);
  CHECK(write(0) == 0);
  start(1, {.size = 2});
  REQUIRE(cluster.run_until([&] { return cluster.node(0).is_ready(); }, 12s));
  CHECK(write(0) == kEntries);
  CHECK(found(1) == kEntries);
}

TEST_CASE_FIXTURE(StaticCluster, "a new static node with another list is refused, and the others go on") {
  start(0, {.size = 2});
  start(1, {.size = 2});
  REQUIRE(write(0) == kEntries);
  start(2, {.size = 3});
  CHECK(write(2) == 0);
  CHECK(found(1) == kEntries);
  cluster.crash(0);
  cluster.crash(1);
  CHECK(write(2) == 0);
  cluster.stop(2);
  start(0, {.size = 2});
  start(1, {.size = 2});
  CHECK(found(1) == kEntries);
}

TEST_CASE_FIXTURE(StaticCluster, "static nodes that have served with different lists stop when they meet") {
  cluster.network().cut({"node0", 9876}, {"node1", 9876});
  start(0, {});
  start(1, {.size = 2});
  cluster.run_for(2s);
  CHECK(cluster.node(1).is_ready());
  cluster.network().heal();
  cluster.run_for(3s);
  CHECK(write(0) + write(1) == 0);
  cluster.stop(1);
  CHECK(cluster.run_until([&] { return cluster.node(0).is_ready(); }, 12s));
}

TEST_CASE_FIXTURE(StaticCluster, "static nodes with entries and different lists stay stopped") {
  cluster.network().cut({"node0", 9876}, {"node1", 9876});
  start(0, {.size = 2});
  start(1, {.size = 3});
  REQUIRE(write(0) != 0);
  REQUIRE(write(1) != 0);
  cluster.network().heal();
  cluster.run_for(5s);
  SUBCASE("behind a cut") { cluster.network().cut({"node0", 9876}, {"node1", 9876}); }
  SUBCASE("if one restarts") { start(0, {.size = 2}); }
  CHECK(write(0) + write(1) == 0);
}

TEST_CASE_FIXTURE(StaticCluster, "an empty static node that lists only itself stops no node with entries") {
  start(0, {.size = 2});
  const int written = write(0);
  REQUIRE(written != 0);
  start(1, {.last_listed = NodeId{2}});
  cluster.run_for(3s);
  CHECK(write(1) == 0);
  CHECK(write(0) == written);
}

TEST_CASE_FIXTURE(StaticCluster, "a wrong id in the list at the first start after 0.4.0 can be corrected") {
  start(0, {.size = 2, .origin = kOriginOfOldRelease});
  start(1, {.size = 2, .origin = kOriginOfOldRelease});
  REQUIRE(write(0) == kEntries);
  start(0, {.size = 2, .last_listed = NodeId{3}});
  cluster.run_for(1s);
  start(0, {.size = 2});
  CHECK(found(0) == kEntries);
}

TEST_CASE_FIXTURE(StaticCluster, "a static node of another cluster stops nobody") {
  start(0, {});
  start(1, {.size = 2, .cluster = ClusterId{8}});
  cluster.run_for(3s);
  CHECK(write(0) == kEntries);
}

TEST_CASE_FIXTURE(StaticCluster, "a static node accepts a peer that tells no list") {
  start(0, {.size = 2, .origin = kOriginOfOldRelease});
  start(1, {.size = 2});
  Mirror mirror{cluster.table(1), ""};
  CHECK(write(1) == kEntries);
  CHECK(found(0) == kEntries);
  mirror.sync();
  CHECK(mirror.size() == kEntries);
}

TEST_CASE_FIXTURE(StaticCluster, "a static node subscribes and publishes right after its start") {
  start(0, {.size = 2});
  start(1, {.size = 2});
  const Subscription subscription{cluster.table(0), {.channels = {"news"}}};
  start(1, {.size = 2});
  CHECK(cluster.table(1).publish("news", "v") == 1);
  cluster.stop(1);
  CHECK_FALSE(has_logged("leave_on_destruction"));
}

TEST_CASE("make_static_membership refuses impossible arguments") {
  const NodeRecord node = static_nodes(1).front();
  CHECK_THROWS_AS(make_static_membership(ClusterId{7}, {}, {}), std::invalid_argument);
  CHECK_THROWS_AS(make_static_membership(ClusterId{7}, {}, {node, node}), std::invalid_argument);
  CHECK_THROWS_AS(make_static_membership(ClusterId{7}, {}, {{.name = "no id"}}), std::invalid_argument);
  CHECK_THROWS_AS(make_static_membership(ClusterId{7}, {.partitions = 100}, {node}), std::invalid_argument);
  CHECK_THROWS_AS(make_static_membership(ClusterId{}, {}, {node}), std::invalid_argument);
}

TEST_CASE("the digests of a static list never change") {
  const ClusterMapPtr map = make_static_membership(ClusterId{7}, {.partitions = 8}, static_nodes(3))->map();
  CHECK(wire::primaries_digest(*map) == 9507933961602608432U);
  CHECK(wire::list_digest(*map) == 14340609653180047833U);
  const auto raised =
      make_static_membership_with_protocol(ClusterId{7}, {.partitions = 8}, static_nodes(3), kTransactionsProtocol);
  CHECK(wire::list_digest(*raised->map()) == 14340609653180047839U);
}

TEST_CASE_FIXTURE(StaticCluster, "a node names the rule that its membership breaks after a restart") {
  constexpr MembershipOrigin kRestored{.is_restored = true};
  start(0, {.origin = MembershipOrigin{}});
  REQUIRE(write(0) == kEntries);
  check_refusal({.origin = MembershipOrigin{}}, "must raise the term");
  check_refusal({.cluster = ClusterId{8}, .origin = kRestored}, "must keep its cluster id");
  start(0, {.origin = kRestored});
  CHECK(has_logged("must raise the term"));
  start(0, {.cluster = ClusterId{8}, .origin = MembershipOrigin{}});
  CHECK(has_logged("must keep its cluster id"));
  start(0, {});
  CHECK(found(0) == kEntries);
}

}  // namespace
}  // namespace dht::testing
