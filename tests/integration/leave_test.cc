// Leaves: the other members have all entries, and a later join loses nothing. After `GET /dht/leave` the node has the
// entries that it had listed.
#include <algorithm>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "support/print.h"
#include "support/test_node.h"

namespace dht::integration {
namespace {

using Strings = std::vector<std::string>;

Nodes cluster_with(std::size_t count, const Entries& entries) {
  Nodes nodes = start_cluster(count);
  put_all(nodes[0], entries);
  return nodes;
}

// Changes entries on both sides after a node has left. When both are one cluster again, check() compares the entries
// with what is expected.
struct Reunion {
  Entries expected;
  std::string changed, deleted, changed_alone;

  // `left` is alone with a copy of its entries. `member` is in the cluster that `left` has left.
  Reunion(const Entries& before, TestNode& left, TestNode& member) : expected(before) {
    const Strings kept = left.keys();
    REQUIRE(kept.size() >= 3);
    changed = kept[0];
    deleted = kept[1];
    changed_alone = kept[2];
    member.put(changed, "changed in the cluster");
    member.erase(deleted);
    left.put(changed_alone, "changed by the one that left");
    left.put("alone", "written alone");
    expected[changed] = "changed in the cluster";
    expected.erase(deleted);
    expected[changed_alone] = "changed by the one that left";
    expected["alone"] = "written alone";
  }

  /// Both sides have a value for `changed_alone`, so the join needs force.
  static void join(TestNode& joiner, const TestNode& member) {
    CHECK(joiner.http().post("/dht/join", member.peer()).status == 409);
    REQUIRE(joiner.http().post("/dht/join?force=true", member.peer()).status == 200);
  }

  void check(Nodes& nodes) const {
    CHECK(all_list_all(nodes));
    CHECK(listing_difference(nodes, expected) == "");
    for (TestNode& node : nodes) {
      CHECK(difference(node, expected) == "");
      CHECK(node.get(deleted) == "");
    }
  }
};

TEST_CASE("a node leaves: the others have all keys and one peer less, and it keeps the keys that it had listed") {
  for (const std::size_t leaver : {0u, 2u}) {  // the first one founded the cluster and leads it
    CAPTURE(leaver);
    const Entries entries = make_entries("key", 500);
    Nodes nodes = cluster_with(4, entries);
    TestNode& left = nodes[leaver];
    const Strings listed = left.keys();
    REQUIRE(!listed.empty());
    left.leave_with_table();
    for (TestNode& node : nodes) {
      if (&node == &left) continue;
      CHECK(difference(node, entries) == "");
      CHECK(node.peers().size() == 3);
      CHECK_FALSE(std::ranges::count(node.peers(), left.name()));
    }
    CHECK(left.peers() == Strings{left.name()});
    CHECK(left.keys() == listed);
    for (const std::string& key : listed)
      CHECK(left.get(key) == entries.at(key));
  }
}

TEST_CASE("a node that left joins by force: newer values win, deleted keys stay deleted, its new keys are added") {
  const Entries entries = make_entries("key", 300);
  Nodes nodes = cluster_with(3, entries);
  nodes[2].leave_with_table();
  const Reunion reunion(entries, nodes[2], nodes[0]);
  Reunion::join(nodes[2], nodes[1]);
  reunion.check(nodes);
}

TEST_CASE("the founder leaves and joins again, with the same result") {
  const Entries entries = make_entries("key", 300);
  Nodes nodes = cluster_with(3, entries);
  nodes[0].leave_with_table();
  const Reunion reunion(entries, nodes[0], nodes[1]);
  Reunion::join(nodes[0], nodes[2]);
  reunion.check(nodes);
}

TEST_CASE("one of two nodes leaves, and the other one joins it, with the same result") {
  const Entries entries = make_entries("key", 300);
  for (const std::size_t leaver : {0u, 1u}) {
    CAPTURE(leaver);
    Nodes nodes = cluster_with(2, entries);
    nodes[leaver].leave_with_table();
    const Reunion reunion(entries, nodes[leaver], nodes[1 - leaver]);
    Reunion::join(nodes[1 - leaver], nodes[leaver]);
    reunion.check(nodes);
  }
}

TEST_CASE("nodes leave and join ten times, and no key is lost, listed twice or back after it was deleted") {
  Entries expected = make_entries("key", 200);
  Nodes nodes = cluster_with(3, expected);
  for (int round = 0; round < 10; ++round) {
    TestNode& traveller = nodes[static_cast<std::size_t>(round) % 3];
    TestNode& stayer = nodes[static_cast<std::size_t>(round + 1) % 3];
    traveller.leave_with_table();
    const std::string deleted = expected.begin()->first;
    stayer.erase(deleted);
    expected.erase(deleted);
    const std::string taken_along = traveller.keys().back();
    const std::string alone = "round" + std::to_string(round);
    stayer.put(taken_along, alone);
    expected[taken_along] = alone;
    traveller.put(alone, "value");
    expected[alone] = "value";
    traveller.join(stayer);
    REQUIRE(all_list_all(nodes));
    REQUIRE(listing_difference(nodes, expected) == "");
    for (TestNode& node : nodes)
      REQUIRE(difference(node, expected) == "");
  }
}

TEST_CASE("all nodes but one leave, and the last one has all entries") {
  const Entries entries = make_entries("key", 300);
  Nodes nodes = cluster_with(4, entries);
  for (std::size_t i = 0; i < 3; ++i)
    nodes[i].leave();
  CHECK(difference(nodes[3], entries) == "");
  CHECK(nodes[3].peers() == Strings{"n3"});
  CHECK(nodes[3].keys().size() == entries.size());
}

TEST_CASE("after POST /dht/leave a node refuses clients, until it joins again") {
  const Entries entries = make_entries("key", 100);
  Nodes nodes = cluster_with(2, entries);
  nodes[1].leave();
  CHECK(nodes[1].http().get(db("key0")).status == 503);
  CHECK(nodes[1].http().put(db("key0"), "lost").status == 503);
  CHECK_FALSE(nodes[1].is_ready());
  nodes[1].join(nodes[0]);
  CHECK(nodes[1].is_ready());
  CHECK(difference(nodes[1], entries) == "");
}

}  // namespace
}  // namespace dht::integration
