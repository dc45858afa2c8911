// One disk that forgets, is damaged or is slow, with three copies and a minimum of two.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <dht/storage_decorator.h>
#include <dht/testing/cluster.h>

namespace dht::testing::bad_disk {
namespace {

using namespace std::chrono_literals;
using enum Warning::Kind;

constexpr int kKeys = 40;

class Site : public Cluster {
 public:
  explicit Site(std::uint32_t nodes = 3, ProcessHook hook = {}) : Cluster(options_for(nodes, std::move(hook))) {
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
  void await_replacement(std::size_t i) {
    REQUIRE(run_until([&] { return disk(i).is_set_aside(); }, 40s));
  }

 private:
  static ClusterOptions options_for(std::uint32_t nodes, ProcessHook hook) {
    ClusterOptions options{.nodes = 0, .node = {.expect = nodes, .partitions = 16, .min_copies = 2}, .durable = true};
    for (std::uint32_t i = 0; i < nodes; ++i)
      options.node.join += "node" + std::to_string(i) + ":9876,";
    options.on_new_process = std::move(hook);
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
    CHECK(!std::ranges::contains(site.node(0).status().serving, site.place_of("0").partition));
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

TEST_CASE("a power cut that leaves one disk unreadable gives no notice, even if only one other copy is current") {
  Site site;
  site.crash(2);
  site.run_for(4s);
  site.write(0, "new");
  site.crash(1);
  site.make_unreadable(0);
  site.restart(1);
  site.restart(2);
  site.supervise_for(15s);
  CHECK(site.is_whole());
  CHECK(site.count(2, "new") == kKeys);
  CHECK(site.node(1).status().possible_loss.empty());
  CHECK_FALSE(site.disk(0).replacement().has_old_files);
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

TEST_CASE("a member with another history does not replace its directory") {
  Site site;
  SimulatedDisk earlier(1);
  earlier.copy_from(site.disk(0));
  site.crash(2);
  site.write(1, "new");
  site.crash(0);
  site.crash(1);
  site.disk(0).copy_from(earlier);
  site.restart(0);
  site.restart(2);
  site.run_for(5s);
  site.restart(1);
  site.run_for(10s);
  REQUIRE(site.warning(forked_member).node == site.node(1).id());
  site.disk(1).allow_replacement();
  site.make_unreadable(1);
  site.supervise_for(90s);
  CHECK(site.disk(1).replacement().is_unreadable);
  CHECK(site.warning(forked_member).node);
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

TEST_CASE("old files stay in another cluster, and a directory of another cluster is not replaced") {
  Site site;
  SimulatedDisk unreadable(1);
  site.make_unreadable(0);
  unreadable.copy_from(site.disk(0));
  site.await_replacement(0);
  for (const std::size_t i : {1U, 2U}) {
    site.crash(i);
    site.disk(i).wipe();
    site.restart(i);
  }
  site.stop(0);
  site.restart(0);
  site.recover(1);
  site.supervise_for(20s);
  REQUIRE(site.is_whole());
  CHECK(site.count(0, "old") == 0);
  CHECK(site.disk(0).replacement().has_old_files);
  CHECK(describe(site.warning(directory_replaced), *site.node(2).map()).find("set-aside") != std::string::npos);

  site.crash(0);
  site.disk(0).copy_from(unreadable);
  site.restart(0);
  site.supervise_for(15s);
  REQUIRE(site.disk(0).replacement().is_unreadable);
  CHECK(site.node(0).status().search.value().summary.find("another cluster") != std::string::npos);
}

TEST_CASE("old files stay after a loss, which blocks neither that replacement nor the next one") {
  Site site;
  site.make_unreadable(0);
  site.crash(1);
  site.run_for(5s);
  site.recover(2);
  REQUIRE(site.run_until([&] { return !site.node(2).map()->former.empty(); }, 20s));
  site.restart(1);
  site.supervise_for(30s);
  REQUIRE(site.is_whole());
  const ReplacementStatus first = site.disk(0).replacement();
  CHECK(first.has_old_files);

  for (const std::size_t i : {0U, 1U, 2U})
    site.scheduler(i).set_wall_offset(8 * 24h);
  site.run_for(2s);
  CHECK(site.warning(directory_replaced).missing_bytes == first.old_bytes);
  site.damage(0, "1");
  site.supervise_for(30s);
  CHECK(site.is_whole());
  CHECK(site.disk(0).replacement().last_wall_ms > first.last_wall_ms);
  CHECK_FALSE(site.disk(0).replacement().has_old_files);
  CHECK(site.disk(0).replacement().old_bytes == first.old_bytes);
}

TEST_CASE("a member that was forgotten replaces its unreadable directory") {
  Site site;
  site.crash(0);
  site.run_for(5s);
  site.forget(2, "node0");
  REQUIRE(site.run_until([&] { return site.node(2).map()->nodes.size() == 2; }, 30s));
  site.disk(0).make_unreadable();
  site.restart(0);
  site.supervise_for(30s);
  CHECK(site.is_whole());
  CHECK(site.count(0, "old") == kKeys);
  CHECK_FALSE(site.disk(0).replacement().has_old_files);
}

TEST_CASE("a directory is not replaced while the cluster would refuse the join") {
  std::uint32_t partitions = 16;
  Site site(3, [&](const NewProcess& process) {
    process.options.partitions = partitions;
    return nullptr;
  });
  partitions = 32;
  site.make_unreadable(0);
  site.supervise_for(20s);
  REQUIRE(site.disk(0).replacement().is_unreadable);
  CHECK(site.node(2).status().copy_faults.at(0).replacement_obstacle.value().find("32") != std::string::npos);
}

/// Has room for either the old files or new copies.
class SmallDisk final : public StorageDecorator {
 public:
  explicit SmallDisk(NodeStorage inner) : StorageDecorator(inner.get()), kept_(std::move(inner)) {}

  std::optional<DiskUsage> disk_usage() const noexcept override {
    return is_full() ? std::optional(DiskUsage{.used_bytes = 2, .put_level_bytes = 1}) : std::nullopt;
  }
  bool is_full() const noexcept override { return replacement().has_old_files; }
  ReplacementStatus replacement() const noexcept override {
    ReplacementStatus status = inner().replacement();
    status.missing_bytes = 1;
    return status;
  }

 private:
  NodeStorage kept_;
};

std::shared_ptr<void> use_small_disk(const NewProcess& process) {
  if (process.node == 0) process.parts.storage = std::make_unique<SmallDisk>(std::move(process.parts.storage));
  return nullptr;
}

TEST_CASE("old files make room for new copies, but only beside the minimum of sound copies") {
  for (const bool has_second_damage : {false, true}) {
    Site site(3, use_small_disk);
    site.make_unreadable(0);
    site.await_replacement(0);
    if (has_second_damage) site.damage(1, "1");
    site.supervise_for(30s);
    CHECK(site.is_whole() == !has_second_damage);
    REQUIRE(site.disk(0).replacement().has_old_files == has_second_damage);
    if (!has_second_damage) continue;
    for (const Warning::Kind kind : {puts_refused, no_room_for_copies})
      CHECK(describe(site.warning(kind), *site.node(2).map()).find("set-aside") != std::string::npos);
  }
}

TEST_CASE("a small disk is not replaced while its old files would have to stay") {
  Site site(3, use_small_disk);
  site.make_unreadable(0);
  site.damage(1, "1");
  site.supervise_for(20s);
  CHECK(site.disk(0).replacement().is_unreadable);
  CHECK(site.node(0).status().search.value().summary.find("minimum of sound copies") != std::string::npos);
}

TEST_CASE("members that have all moved find each other behind one name, which leads each to itself first") {
  bool has_moved = false;
  const auto name_of = [](std::size_t i) { return Address{"all" + std::to_string(i), 1}; };
  const auto place_of = [](std::size_t i) { return Address{"moved" + std::to_string(i % 3), 1}; };
  Site site(3, [&](const NewProcess& process) {
    if (has_moved) process.options.join = to_string(name_of(process.node));
    return nullptr;
  });
  has_moved = true;
  for (const std::size_t i : {0U, 1U, 2U}) {
    site.stop(i);
    site.network().set_name(name_of(i), {place_of(i), place_of(i + 1), place_of(i + 2)});
  }
  for (const std::size_t i : {0U, 1U, 2U})
    site.restart_at(i, place_of(i));
  site.run_for(20s);
  CHECK(site.count(0, "old") == kKeys);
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
  CHECK(faults.size() == 2);  // one for each other member
  CHECK(std::ranges::count(faults, site.node(0).id(), &CopyFault::outlier) == 2);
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

TEST_CASE("two slow members of five give their copies away in turn") {
  Site site(5);
  site.disk(0).slow_down(150ms);
  site.disk(1).slow_down(150ms);
  const auto count_shedding = [&] {
    const std::vector<Warning> warnings = site.node(2).status().warnings;
    return std::ranges::count(warnings, Warning::Relief::copies, &Warning::relief);
  };
  const auto held_by = [&](std::size_t i) { return site.member(i).primary + site.member(i).backup; };
  for (int step = 0; step < 900 && count_shedding() < 2; ++step)
    site.run_for(100ms);
  CHECK(std::min(held_by(0), held_by(1)) == 0);
  site.run_for(30s);
  CHECK(held_by(0) + held_by(1) == 0);
  CHECK(site.is_whole());
}

TEST_CASE("two slow members of five keep their copies if a fast member is down") {
  Site site(5);
  site.crash(4);
  site.run_for(30s);
  site.disk(0).slow_down(150ms);
  site.disk(1).slow_down(150ms);
  site.run_for(60s);
  for (const std::size_t i : {0U, 1U}) {
    CHECK(site.member(i).primary + site.member(i).backup >= 9);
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
