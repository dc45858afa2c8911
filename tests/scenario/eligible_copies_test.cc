// The only current copy is on a member that is away, and a member has another history of the cluster.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

namespace dht::testing::eligible_copies {
namespace {

using namespace std::chrono_literals;

constexpr int kKeys = 40;

/// Five nodes, so that a majority runs while two holders of a partition are away.
class Site : public Cluster {
 public:
  explicit Site(std::uint32_t nodes = 5)
      : Cluster({.nodes = nodes, .node = {.partitions = 8, .min_copies = 2}, .durable = true}) {
    run_for(5s);
    write(0, "old");
  }

  void write(std::size_t through, const std::string& value) {
    for (int key = 0; key < kKeys; ++key)
      table(through).put(std::to_string(key), value);
  }
  std::optional<Warning> warning(std::size_t at, Warning::Kind kind) {
    const std::vector<Warning> warnings = node(at).status().warnings;
    const auto found = std::ranges::find(warnings, kind, &Warning::kind);
    return found != warnings.end() ? std::optional(*found) : std::nullopt;
  }
  Status wait_for(const PendingStatus& pending) {
    run_until([&] { return pending.is_done(); });
    return pending.status();
  }
  void restart_all() {
    for (std::size_t i = 0; i < size(); ++i) {
      if (is_running(i)) stop(i);
    }
    for (std::size_t i = 0; i < size(); ++i)
      restart(i);
    run_for(10s);
  }
};

/// The key "0" has the value "new" on `primary` and `last`, and "old" on `first`. Only `primary` holds its partition,
/// and has a write that was never acknowledged. All nodes have stopped.
struct ShortPartition : Site {
  explicit ShortPartition(bool does_last_crash = false) {
    primary = place_of(record().primary);
    first = place_of(record().backups[0]);
    last = place_of(record().backups[1]);
    while (witness == primary || witness == first || witness == last)
      ++witness;
    stop(first);
    table(primary).put("0", "new");
    // No other member may get a copy meanwhile.
    network().set_filter([](const Address&, const Address&, Lane lane, Frame) { return lane != Lane::replication; });
    does_last_crash ? crash(last) : stop(last);
    table(primary).put("0", "pending", {}, [](std::error_code, const WriteResult&) {});
    REQUIRE(run_until([&] { return record().backups.empty(); }, 20s));
    run_for(100ms);
    for (std::size_t i = 0; i < size(); ++i) {
      if (is_running(i)) stop(i);
    }
    network().set_filter(nullptr);
  }

  PartitionRecord record() {
    const ClusterMapPtr map = node(witness).map();
    return map->partitions[HashSlotPartitioner().partition_of("0", map->settings.partitions)];
  }
  std::size_t place_of(NodeId id) {
    std::size_t place = 0;
    while (node(place).id() != id)
      ++place;
    return place;
  }
  void start_all_but(std::initializer_list<std::size_t> absent) {
    for (std::size_t i = 0; i < size(); ++i) {
      if (!is_running(i) && !std::ranges::contains(absent, i)) restart(i);
    }
    run_for(10s);
  }
  bool waits_for_primary() { return node(witness).map()->find(record().primary)->state == NodeState::down; }
  std::string value() { return std::string(table(witness).get("0").value().value); }

  std::size_t primary = 0;
  std::size_t first = 0;
  std::size_t last = 0;
  std::size_t witness = 0;
};

TEST_CASE("the last backup takes over from the only holder, which returns as a follower") {
  ShortPartition site;
  site.start_all_but({site.primary, site.first});
  CHECK(site.waits_for_primary());  // two members are missing
  site.start_all_but({site.primary});
  CHECK(site.value() == "new");
  CHECK(site.record().floor == 0);
  site.start_all_but({});
  CHECK(site.value() == "new");
  site.write(site.primary, "newer");
  for (std::size_t i = 0; i < site.size(); ++i) {
    CHECK(site.node(i).status().healthy == 8);
    CHECK(site.node(i).status().possible_loss.empty());
  }
}

TEST_CASE("a last backup that stopped uncleanly does not take over, even after a clean restart") {
  ShortPartition site(/*does_last_crash=*/true);
  site.start_all_but({site.primary});
  site.stop(site.last);
  site.start_all_but({site.primary});
  CHECK(site.waits_for_primary());
  CHECK(site.warning(site.witness, Warning::Kind::last_copy_down));
}

TEST_CASE("an older copy does not take over if the last backup has lost its disk") {
  ShortPartition site;
  site.disk(site.last).wipe();
  site.start_all_but({site.primary});
  REQUIRE_FALSE(site.join_and_wait(site.last, site.witness));
  site.run_for(60s);
  CHECK(site.waits_for_primary());
}

TEST_CASE("no old copy takes over after the minimum was lowered") {
  ShortPartition site;
  site.start_all_but({site.primary, site.first});
  REQUIRE_FALSE(site.wait_for(site.set_copies(site.witness, {.min_copies = 1})));
  site.start_all_but({site.primary});
  CHECK(site.waits_for_primary());
}

TEST_CASE("a member that knows a forgotten map is named until it is forgotten by force") {
  Site site(3);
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
  for (const bool is_restarted : {false, true}) {
    if (is_restarted) site.restart_all();
    for (const std::size_t i : {0U, 2U}) {
      CHECK(site.warning(i, Warning::Kind::forked_member).value().node == site.node(1).id());
      CHECK(site.node(i).status().possible_loss.find("Keep the data directory of \"node1\"") != std::string::npos);
      CHECK(site.wait_for(site.forget(i, "node1")).code == Errc::conflict);
    }
    CHECK(site.node(1).status().outage.find("The directory of this node may have the only copy") != std::string::npos);
  }
  std::optional<Status> forced;
  site.node(0).force_forget("node1", [&](Status status) { forced = std::move(status); });
  site.run_for(10s);
  CHECK_FALSE(forced.value().code);
  CHECK(forced.value().message.find("may lack writes") != std::string::npos);
  CHECK_FALSE(site.warning(2, Warning::Kind::forked_member));
}

}  // namespace
}  // namespace dht::testing::eligible_copies
