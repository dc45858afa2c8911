// One disk that forgets, is damaged or is slow, with three copies and a minimum of two.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

namespace dht::testing::bad_disk {
namespace {

using namespace std::chrono_literals;
using enum Warning::Kind;

constexpr int kKeys = 40;

class Site : public Cluster {
 public:
  explicit Site(std::uint32_t nodes = 3) : Cluster(options_for(nodes)) {
    while (size() < nodes)
      add_node();
    run_for(10s);
    write(0, "old");
  }

  void write(std::size_t through, const std::string& value) {
    for (int key = 0; key < kKeys; ++key)
      table(through).put(std::to_string(key), value);
  }
  int count(std::size_t through, const std::string& value) {
    int found = 0;
    for (int key = 0; key < kKeys; ++key)
      found += std::string(table(through).get(std::to_string(key)).value_or(Entry{}).value) == value ? 1 : 0;
    return found;
  }
  bool is_whole() {
    const ClusterMapPtr map = node(2).map();
    return map->nodes.size() == size() && node(2).status().copy_faults.empty() &&
           node(2).status().healthy == map->partitions.size() &&
           std::ranges::all_of(map->partitions, [](const PartitionRecord& record) { return record.holders() == 3; });
  }
  MemberStatus member(std::size_t i) { return node(i).status().members[node(i).map()->index_of(node(i).id())]; }
  Warning warning(Warning::Kind kind) {
    for (const Warning& found : node(2).status().warnings) {
      if (found.kind == kind) return found;
    }
    return {};
  }
  StoredPartitionId place_of(const std::string& key) {
    return {node(2).map()->table(), HashSlotPartitioner().partition_of(key, node(2).map()->settings.partitions)};
  }
  void damage(std::size_t i, const std::string& key) {
    disk(i).flip_bit(place_of(key), key);
    node(2).verify();
  }
  void make_unreadable(std::size_t i) {
    crash(i);
    disk(i).make_unreadable();
    restart(i);
  }
  /// Restarts nodes as dhtd does.
  void supervise_for(Duration time) {
    for (; time > 0s; time -= 250ms) {
      run_for(250ms);
      for (std::size_t i = 0; i < size(); ++i) {
        if (!is_running(i) || !node(i).may_start_again()) continue;
        stop(i);
        restart(i);
      }
    }
  }

 private:
  static ClusterOptions options_for(std::uint32_t nodes) {
    ClusterOptions options{.nodes = 0, .node = {.expect = nodes, .partitions = 16, .min_copies = 2}, .durable = true};
    for (std::uint32_t i = 0; i < nodes; ++i)
      options.node.join += "node" + std::to_string(i) + ":9876,";
    return options;
  }
};

TEST_CASE("a copy that may have lost synced writes waits for a second holder, but only for the patience") {
  for (const bool is_late : {false, true}) {
    Site site;
    site.crash(2);
    site.run_for(4s);
    site.write(0, "old");
    SimulatedDisk earlier(1);
    earlier.copy_from(site.disk(0));
    site.write(0, "new");
    site.crash(0);
    site.crash(1);
    site.disk(0).copy_from(earlier);
    site.restart(0);
    site.restart(2);
    site.run_for(15s);
    CHECK(std::ranges::count(site.node(0).status().serving, site.place_of("0").partition) == 0);
    CHECK(site.node(2).status().copy_faults.at(0).kind == CopyFault::Kind::suspect);
    if (!is_late) site.restart(1);
    site.run_for(15s);
    CHECK(site.count(2, is_late ? "old" : "new") == kKeys);
    CHECK(site.node(0).status().possible_loss.empty() == !is_late);
    CHECK(site.node(2).status().possible_loss.empty() == !is_late);
  }
}

TEST_CASE("a power cut with honest disks costs no copy, and gives no notice") {
  Site site;
  for (const std::size_t i : {0U, 1U, 2U})
    site.crash(i);
  for (const std::size_t i : {0U, 1U, 2U})
    site.restart(i);
  CHECK_FALSE(site.run_until([&] { return site.member(0).primary + site.member(0).backup != 16; }, 4s));
  CHECK(site.is_whole());
  CHECK(site.count(0, "old") == kKeys);
  CHECK(site.node(0).status().possible_loss.empty());
  site.stop(0);
  CHECK_FALSE(site.disk(0).open(site.scheduler(1), {})->stopped_uncleanly());
}

TEST_CASE("a damaged member of three keeps its copies, so another member may fail") {
  Site site;
  site.damage(0, "1");
  site.run_for(30s);
  CHECK(site.node(2).status().copy_faults.at(0).stage == CopyFault::Stage::replaceable);
  site.crash(1);
  site.disk(0).allow_replacement();
  site.supervise_for(60s);
  CHECK(site.count(2, "old") == kKeys);
  site.write(2, "new");
  CHECK(site.disk(0).replacement().last_wall_ms == 0);
}

TEST_CASE("two damaged members of three replace their directories, but not twice in a week") {
  Site site;
  for (const std::size_t i : {0U, 1U}) {
    site.disk(i).allow_replacement();
    site.damage(i, std::to_string(i));
  }
  site.supervise_for(60s);
  CHECK(site.is_whole());
  CHECK(site.count(0, "old") == kKeys);
  CHECK_FALSE(site.disk(0).replacement().has_old_files);
  CHECK(site.warning(directory_replaced).node);
  site.make_unreadable(0);
  site.supervise_for(30s);
  CHECK(site.node(2).status().copy_faults.at(0).replacement_obstacle ==
        "the directory was replaced less than a week ago");
}

TEST_CASE("nodes that cannot read their directories neither bootstrap nor join") {
  Site site;
  for (const std::size_t i : {0U, 1U, 2U})
    site.make_unreadable(i);
  site.supervise_for(90s);
  CHECK(site.join_and_wait(0, site.add_node({})).code == Errc::conflict);
  for (const std::size_t i : {0U, 1U, 2U}) {
    CHECK_FALSE(site.node(i).has_cluster());
    CHECK(site.disk(i).replacement().is_unreadable);
  }
}

TEST_CASE("the scrub names the copy that differs from two equal ones, be it a primary or a backup") {
  Site site;
  site.crash(0);
  {
    const auto storage = site.disk(0).open(site.scheduler(2), {});
    for (int number = 0; number < kKeys; ++number) {
      const std::string key = std::to_string(number);
      const auto partition = storage->open(site.place_of(key), {.scan_seed = site.node(2).map()->settings.scan_seed});
      const StorageChange wrong{.key = key, .value = "wrong", .version = 1};
      REQUIRE(partition->apply({&wrong, 1}, partition->state(), nullptr));
    }
  }
  site.restart(0);
  site.run_for(10s);
  site.node(2).verify();
  site.run_for(5s);
  const auto faults = site.node(2).status().copy_faults;
  CHECK(faults.size() == 4);
  CHECK(std::ranges::count(faults, site.node(0).id(), &CopyFault::outlier) == 4);
  CHECK(site.warning(copies_differ).node == site.node(0).id());
}

TEST_CASE("a slow disk loses its primaries, and its copies if others can take them; a relapse lasts longer") {
  for (const std::uint32_t nodes : {3U, 4U}) {
    Site site(nodes);
    for (const bool is_relapse : {false, true}) {
      site.disk(0).slow_down(150ms);
      site.run_for(25s);
      CHECK(site.warning(slow_disk).node == site.node(0).id());
      CHECK(site.member(0).primary != 0);
      site.run_for(20s);
      CHECK(site.member(0).primary == 0);
      CHECK(site.member(0).backup == (nodes == 3 ? 16 : 0));
      site.disk(0).resume();
      site.run_for(70s);
      CHECK((site.member(0).primary == 0) == is_relapse);
      CHECK(site.is_whole());
    }
  }
}

TEST_CASE("two slow members keep their copies") {
  Site site(5);
  site.disk(0).slow_down(150ms);
  site.disk(1).slow_down(150ms);
  site.run_for(60s);
  for (const std::size_t i : {0U, 1U}) {
    CHECK(site.member(i).primary == 0);
    CHECK(site.member(i).backup >= 9);
  }
}

TEST_CASE("a member that is excluded for its disk returns if the minimum needs it") {
  Site site;
  site.disk(0).slow_down(1300ms);
  site.run_for(20s);
  site.write(2, "new");
  REQUIRE(site.member(0).state == NodeState::down);
  site.crash(1);
  site.run_for(120s);
  CHECK(site.count(2, "new") == kKeys);
  site.write(2, "newer");
}

}  // namespace
}  // namespace dht::testing::bad_disk
