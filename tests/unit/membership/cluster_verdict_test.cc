// What the ClusterWatch makes of a node of another cluster.

#include <string>

#include <doctest/doctest.h>

#include "../map/maps.h"
#include "membership/bootstrap/cluster_watch.h"
#include "verdict_maps.h"

namespace dht::testing::cluster_verdict_test {

using namespace cluster;
using namespace verdict_maps;

/// An unused cluster of three sees a used one of two.
struct Case {
  OwnCluster own{.self = NodeId{2}, .map = ptr(even_map(3, 4)), .use = TableUse::unused};
  FoundPeer peer{.node = NodeId{1}, .map = foreign(2), .holds_lease = true, .use = TableUse::used};
  FormerMembers former{};

  void make_peer_former() {
    ClusterMap without = *own.map;
    without.nodes = std::vector{node_record(2), node_record(3)};
    former.follow(*own.map, without);
  }
  void be_alone() { own = {.self = NodeId{1}, .map = ptr(even_map(1, 4)), .use = TableUse::used}; }
};

TEST_CASE("the verdict of the ClusterWatch on another cluster") {
  using enum ClusterVerdict;
  const struct {
    std::string name;
    ClusterVerdict expected;
    void (*change)(Case&);
  } table[] = {
      {"unused beside used", join, [](Case&) {}},
      {"the own cluster", ignore, [](Case& c) { c.peer.map = c.own.map; }},
      {"no majority there", ignore, [](Case& c) { c.peer.holds_lease = false; }},
      {"the same origin", split_brain, [](Case& c) { c.peer.map = recovered(); }},
      {"both used", report, [](Case& c) { c.own.use = TableUse::used; }},
      {"own use unknown", report, [](Case& c) { c.own.use = TableUse::unknown; }},
      {"smaller and unused", report, [](Case& c) { c.peer.use = TableUse::unused; }},
      {"larger and unused", join,
       [](Case& c) {
         c.peer.use = TableUse::unused;
         c.peer.map = foreign(4);
       }},
      {"an empty leaver", ignore, [](Case& c) { c.peer.has_left = true; }},
      {"a leaver with entries", report_leaver, [](Case& c) { c.peer.has_left = c.peer.has_entries = true; }},
      {"both have left", report, [](Case& c) { c.own.has_left = c.peer.has_left = c.peer.has_entries = true; }},
      {"a former member among others", ask_others, [](Case& c) { c.make_peer_former(); }},
      {"a leaver of 0.5.0", ignore,
       [](Case& c) {
         c.make_peer_former();
         c.peer.map = foreign(1);
       }},
      {"this node has left", report, [](Case& c) { c.own.has_left = true; }},
      {"it has left to move", join, [](Case& c) { c.own.has_left = c.own.is_moving = true; }},
      {"recovered by force", report, [](Case& c) { c.own.map = recovered(); }},
      {"alone", report, [](Case& c) { c.be_alone(); }},
      {"restarted alone", join,
       [](Case& c) {
         c.be_alone();
         c.own.restarted_with = c.own.map;
       }},
      {"alone only since the restart", report,
       [](Case& c) {
         c.be_alone();
         c.own.restarted_with = ptr(even_map(3, 4));
       }},
  };
  for (const auto& row : table) {
    CAPTURE(row.name);
    Case c;
    row.change(c);
    CHECK(judge_cluster(c.own, c.peer, c.former) == row.expected);
  }
}

}  // namespace dht::testing::cluster_verdict_test
