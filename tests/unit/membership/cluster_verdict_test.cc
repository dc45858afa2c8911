// What the ClusterWatch makes of a node of another cluster.
#include "membership/bootstrap/cluster_verdict.h"

#include <chrono>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "../map/maps.h"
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
  /// Both clusters are in use, and come from the same seed addresses.
  void be_younger() {
    own.use = TableUse::used;
    own.origin = {.founded_by = Instant{std::chrono::seconds(2)}, .is_exact = true, .is_from_seeds = true};
    peer.origin = {.founded_by = Instant{std::chrono::seconds(1)}, .is_from_seeds = true};
  }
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
      {"a leaver that does not say so", ignore,
       [](Case& c) {
         c.make_peer_former();
         c.peer.map = foreign(1);
       }},
      {"this node has left", report, [](Case& c) { c.own.has_left = true; }},
      {"it has left to move", join, [](Case& c) { c.own.has_left = c.own.is_moving = true; }},
      {"recovered by force", report, [](Case& c) { c.own.map = recovered(); }},
      {"alone", report, [](Case& c) { c.be_alone(); }},
      {"restarted alone", yield,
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

TEST_CASE("of two clusters at the same seed addresses, only one that is surely younger stops serving") {
  using enum ClusterVerdict;
  const struct {
    std::string name;
    ClusterVerdict expected;
    void (*change)(Case&);
  } table[] = {
      {"in memory", yield, [](Case&) {}},
      {"with one data directory", stop,
       [](Case& c) {
         ClusterMap map = *c.own.map;
         map.nodes.edit(2).is_durable = true;
         c.own.map = ptr(map);
       }},
      {"the peer is a former member", yield, [](Case& c) { c.make_peer_former(); }},
      {"the use of the older one is unknown", yield, [](Case& c) { c.peer.use = TableUse::unknown; }},
      {"the older one is unused", report, [](Case& c) { c.peer.use = TableUse::unused; }},
      {"the older one has no majority", ignore, [](Case& c) { c.peer.holds_lease = false; }},
      {"older", report, [](Case& c) { std::swap(c.own.origin.founded_by, c.peer.origin.founded_by); }},
      {"of the same age", report, [](Case& c) { c.own.origin.founded_by = c.peer.origin.founded_by; }},
      {"perhaps older", report, [](Case& c) { c.own.origin.is_exact = false; }},
      {"a user has moved this node", report, [](Case& c) { c.own.origin.is_from_seeds = false; }},
      {"the peer has other seeds", report, [](Case& c) { c.peer.origin.is_from_seeds = false; }},
      {"recovered by force", report, [](Case& c) { c.own.map = recovered(); }},
  };
  for (const auto& row : table) {
    CAPTURE(row.name);
    Case c;
    c.be_younger();
    row.change(c);
    CHECK(judge_cluster(c.own, c.peer, c.former) == row.expected);
  }
}

}  // namespace dht::testing::cluster_verdict_test
