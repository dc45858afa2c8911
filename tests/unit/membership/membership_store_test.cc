// MembershipStore: the record of a node's membership that survives a restart.
#include "membership/store/membership_store.h"

#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/testing/manual_scheduler.h>
#include <dht/testing/simulated_disk.h>

#include "../map/maps.h"

namespace dht::testing {

namespace {

using agreement::AcceptorState;
using cluster::decode_remembered;
using cluster::MembershipStore;
using cluster::StoredMembership;

ClusterMapPtr map_at(Revision revision, ClusterId cluster = {77}) {
  ClusterMap map = even_map(3, 4);
  map.cluster = cluster;
  map.revision = revision;
  return std::make_shared<const ClusterMap>(std::move(map));
}

struct KeeperBench {
  std::optional<StoredMembership> on_disk() const { return decode_remembered(disk.synced_state(kNodeRecord)); }

  ManualScheduler scheduler;
  SimulatedDisk disk{1};
  std::unique_ptr<Storage> storage = disk.open(scheduler, {});
  MembershipStore store{storage.get(), scheduler};
};

}  // namespace

TEST_CASE("id, map, vote and is_renewed are decoded as they were kept") {
  const ClusterMapPtr map = map_at(9);
  const wire::Ballot low{.counter = 4, .node = {2}, .boot = 5};
  const wire::Ballot high{.counter = 6, .node = {3}, .boot = 7};
  const AcceptorState nothing_accepted{.cluster = {77}, .since = 8, .promised = low};
  const AcceptorState same_map_accepted{.cluster = {77}, .promised = high, .accepted = low, .map = map};
  const AcceptorState newer_map_accepted{.cluster = {77}, .promised = high, .accepted = high, .map = map_at(10)};
  for (const AcceptorState& voter : {nothing_accepted, same_map_accepted, newer_map_accepted}) {
    for (const bool is_renewed : {false, true}) {
      CAPTURE(voter.accepted.counter);
      CAPTURE(is_renewed);
      KeeperBench bench;
      bench.store.keep({.id = {2}, .map = map, .voter = voter, .is_renewed = is_renewed});
      const std::optional<StoredMembership> read = bench.on_disk();
      REQUIRE(read);
      CHECK(read->id == NodeId{2});
      CHECK(*read->map == *map);
      CHECK(read->is_renewed == is_renewed);
      CHECK(read->voter.cluster == voter.cluster);
      CHECK(read->voter.since == voter.since);
      CHECK(read->voter.promised == voter.promised);
      CHECK(read->voter.accepted == voter.accepted);
      REQUIRE((read->voter.map != nullptr) == (voter.map != nullptr));
      if (voter.map) CHECK(*read->voter.map == *voter.map);
    }
  }
}

TEST_CASE("a leave and its kept table are stored, until the leave is forgotten") {
  for (const bool keeps_table : {false, true}) {
    KeeperBench bench;
    bench.store.keep(
        {.id = {2}, .map = map_at(9), .voter = {.cluster = {77}}, .has_left = true, .keeps_table = keeps_table});
    CHECK(bench.on_disk().value().has_left);
    CHECK(bench.on_disk().value().keeps_table == keeps_table);
    CHECK(bench.store.keeps_table() == keeps_table);
    bench.store.forget_leave();
    CHECK_FALSE(bench.on_disk().value().has_left);
    CHECK_FALSE(bench.store.keeps_table());
  }
}

TEST_CASE("the promises of a node without a cluster are decoded as they were kept") {
  const wire::Ballot ballot{.counter = 4, .node = {2}, .boot = 5};
  KeeperBench bench;
  bench.store.keep(
      {.id = {2}, .map = map_at(1), .voter = {.cluster = {77}}, .founding = agreement::FoundingVoterState{}});
  REQUIRE(bench.on_disk()->founding);
  CHECK_FALSE(bench.on_disk()->founding->promised);
  const ClusterMapPtr first = map_at(1, {78});
  bench.store.keep_founding({.promised = ballot, .accepted = ballot, .map = first});
  const auto founding = bench.on_disk()->founding;
  REQUIRE(founding);
  CHECK(founding->promised == ballot);
  CHECK(founding->accepted == ballot);
  CHECK(*founding->map == *first);
  bench.store.keep({.id = {2}, .map = first, .voter = {.cluster = {78}}});
  CHECK_FALSE(bench.on_disk()->founding);
}

TEST_CASE("the store takes newer maps and votes of its own cluster, and ignores those of others") {
  KeeperBench bench;
  bench.store.keep_map(map_at(9));  // the node is in no cluster yet
  CHECK(bench.disk.is_empty());
  bench.store.keep({.id = {2}, .map = map_at(9), .voter = {.cluster = {77}}, .is_renewed = true});
  bench.store.keep_map(map_at(8));
  bench.store.keep_map(map_at(12, {78}));
  bench.store.keep_voter({.cluster = {78}, .since = 3});
  CHECK(bench.on_disk()->map->revision == 9);
  CHECK(bench.on_disk()->voter.since == 0);
  bench.store.keep_map(map_at(11));
  bench.store.keep_voter({.cluster = {77}, .since = 4});
  CHECK(bench.on_disk()->map->revision == 11);
  CHECK(bench.on_disk()->voter.since == 4);
  CHECK(bench.on_disk()->is_renewed);
}

TEST_CASE("recall() throws for a malformed record, and returns nothing if there is no record") {
  ManualScheduler scheduler;
  SimulatedDisk disk(1);
  const std::unique_ptr<Storage> storage = disk.open(scheduler, {});
  CHECK_FALSE(cluster::recall(*storage));
  storage->open(kNodeRecord.cluster, kNodeRecord.partition)->apply({}, "nonsense", nullptr);
  try {
    cluster::recall(*storage);
    FAIL("a malformed record was accepted");
  } catch (const std::system_error& error) {
    CHECK(error.code() == Errc::corrupt);
    CHECK(std::string(error.what()).find("Nothing was changed") != std::string::npos);
  }
}

}  // namespace dht::testing
