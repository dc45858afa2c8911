#include "membership/context/map_history.h"

#include <doctest/doctest.h>

#include "../map/maps.h"
#include "map/map_change.h"

namespace dht::cluster {

namespace {

struct TwoHistories {
  /// Returns a successor of the sender's newest map.
  ClusterMapPtr propose(PartitionId changed = 0) const {
    MapChange change(*sender.newest().map);
    change.reopen_primary(changed);
    return std::make_shared<const ClusterMap>(std::move(change).finish());
  }

  ClusterMapPtr choose(int changes = 1) {
    for (; changes > 0; --changes)
      sender.add(propose());
    return sender.newest().map;
  }

  ClusterMapPtr receive(const std::optional<wire::MapUpdate>& update) {
    return receiver.apply(update.value(), receiver.newest());
  }

  MapHistory sender{std::make_shared<const ClusterMap>(testing::even_map(3, 8))};
  MapHistory receiver = sender;
};

}  // namespace

TEST_CASE_FIXTURE(TwoHistories, "a voter decodes a change once, although it gets it proposed, chosen and repeated") {
  const ClusterMapPtr proposal = propose();
  const ClusterMapPtr accepted = receive(sender.make_update(proposal, std::nullopt));
  CHECK(*accepted == *proposal);
  sender.add(proposal);
  CHECK(receive(sender.make_update(proposal, std::nullopt)) == accepted);
  receiver.add(accepted);
  CHECK(receive(sender.make_update(proposal, std::nullopt)) == accepted);
  CHECK(sender.make_update(proposal, receiver.newest().digest).value().differences.empty());
}

TEST_CASE_FIXTURE(TwoHistories, "a proposal that was not chosen is not taken for the chosen map of its revision") {
  REQUIRE(receive(sender.make_update(propose(5), std::nullopt)));
  const ClusterMapPtr chosen = choose();
  CHECK(*receive(sender.make_update(chosen, std::nullopt)) == *chosen);
}

TEST_CASE_FIXTURE(TwoHistories, "a node that has missed changes needs all of them, and can then pass each on") {
  choose();
  const std::uint64_t between = sender.newest().digest;
  const ClusterMapPtr newest = choose(2);
  CHECK(receive(sender.make_update(newest, std::nullopt)) == nullptr);
  receiver.add(receive(sender.make_update(newest, receiver.newest().digest)));
  CHECK(*receiver.newest().map == *newest);
  CHECK(receiver.make_update(newest, between).value().differences.size() == 2);
}

TEST_CASE_FIXTURE(TwoHistories, "a late answer gives exactly the map that was sent") {
  const MapWithDigest asked_with = receiver.newest();
  const ClusterMapPtr sent = choose();
  receiver.add(choose());
  CHECK(*receiver.apply(sender.make_update(sent, asked_with.digest).value(), asked_with) == *sent);
}

TEST_CASE_FIXTURE(TwoHistories, "a whole map is needed") {
  SUBCASE("by a node that is far behind") { choose(200); }
  SUBCASE("by a node that has another map of the same revision") {
    receiver.add(propose(5));
    choose(2);
  }
  CHECK_FALSE(sender.make_update(sender.newest().map, receiver.newest().digest));
}

}  // namespace dht::cluster
