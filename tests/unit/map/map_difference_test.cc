#include "map/map_difference.h"

#include <doctest/doctest.h>

#include "map/map_change.h"
#include "maps.h"

namespace dht::cluster {

TEST_CASE("a difference turns any map into any later one, and the digest follows") {
  std::mt19937_64 random(1);
  for (int pairs = 0; pairs < 300;) {
    const ClusterMap before = testing::random_map(random, 40);
    ClusterMap after = testing::random_map(random, 40);
    if (after.partitions.size() != before.partitions.size() || after.revision <= before.revision) continue;
    ++pairs;
    after.cluster = before.cluster;
    after.settings = before.settings;
    after.former = before.former;
    CHECK(apply_difference(before, encode_difference(before, after)) == after);
    CHECK(digest_of(before) + change_of_digest(before, after) == digest_of(after));
    CHECK(digest_of(before) != digest_of(after));
  }
}

TEST_CASE("a difference has only the changed records, and its result shares the others") {
  const ClusterMap before = testing::even_map(1000, 16384);
  MapChange change(before);
  change.mark_down(NodeId{900});
  change.add_learner(5, NodeId{1000});
  const ClusterMap after = std::move(change).finish();
  const std::string bytes = encode_difference(before, after);
  CHECK(bytes.size() < 150);
  const ClusterMap applied = apply_difference(before, bytes).value();
  CHECK(applied == after);
  for (const ClusterMap* map : {&after, &applied}) {
    CHECK(&map->nodes.front() == &before.nodes.front());
    CHECK(&map->partitions.back() == &before.partitions.back());
  }
}

TEST_CASE("a difference that is cut off is refused, and a damaged one never gives an unsound map") {
  const ClusterMap before = testing::copied_map(6);
  MapChange change(before);
  change.remove_node(NodeId{6});
  change.mark_down(NodeId{3});
  change.add_learner(0, NodeId{4});
  const std::string bytes = encode_difference(before, std::move(change).finish());
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    CHECK_FALSE(apply_difference(before, bytes.substr(0, at)));
    for (const int value : {0, 1, 2, 3, 4, 5, 8, 9, 16, 127, 255}) {
      std::string damaged = bytes;
      damaged[at] = static_cast<char>(value);
      if (const auto map = apply_difference(before, damaged)) CHECK_FALSE(violation(*map));
    }
  }
}

TEST_CASE("a difference cannot change the former ids of the cluster, under which its entries are stored") {
  const ClusterMap before = testing::copied_map(3);
  ClusterMap after = before;
  ++after.revision;
  REQUIRE(apply_difference(before, encode_difference(before, after)));
  after.former.push_back(ClusterId{5});
  CHECK_FALSE(apply_difference(before, encode_difference(before, after)));
}

}  // namespace dht::cluster
