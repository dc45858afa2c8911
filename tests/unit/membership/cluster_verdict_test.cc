// What the ClusterWatch makes of a node of another cluster.
#include "membership/bootstrap/cluster_verdict.h"

#include <string>

#include <doctest/doctest.h>

#include "../map/maps.h"
#include "verdict_maps.h"

namespace dht::testing::cluster_verdict_test {

using namespace cluster;
using namespace verdict_maps;

/// An unused cluster of three sees a used one of two.
struct Case {
  OwnCluster own{.self = NodeId{2}, .map = ptr(even_map(3, 4)), .use = TableUse::unused, .seeds_digest = 1};
  FoundPeer peer{.node = NodeId{1}, .map = foreign(2), .holds_lease = true, .use = TableUse::used};
  FormerMembers former{};

  void make_peer_former() {
    ClusterMap without = *own.map;
    without.nodes = std::vector{node_record(2), node_record(3)};
    former.follow(*own.map, without);
  }
  void be_alone() { own = {.self = NodeId{1}, .map = ptr(even_map(1, 4)), .use = TableUse::used, .seeds_digest = 1}; }
  /// Both clusters are in use, and have the same seed addresses.
  void be_smaller() {
    own.use = TableUse::used;
    peer.map = foreign(4);
    peer.seeds_digest = own.seeds_digest;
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
      {"it has left to move", join, [](Case& c) { c.own.has_left = c.own.may_return = true; }},
      {"recovered by force", report, [](Case& c) { c.own.map = recovered(); }},
      {"a refusing cluster", report,
       [](Case& c) {
         c.peer.holds_lease = false;
         c.peer.is_refusing = true;
       }},
      {"alone beside a larger cluster", stop, [](Case& c) { c.be_alone(); }},
      {"alone beside a lone node with other seeds", report,
       [](Case& c) {
         c.be_alone();
         c.peer.map = foreign(1);
       }},
  };
  for (const auto& row : table) {
    CAPTURE(row.name);
    Case c;
    row.change(c);
    CHECK(judge_cluster(c.own, c.peer, c.former) == row.expected);
  }
}

TEST_CASE("of two used clusters with the same seed addresses, the one with fewer running members stops serving") {
  using enum ClusterVerdict;
  const struct {
    std::string name;
    ClusterVerdict expected;
    void (*change)(Case&);
  } table[] = {
      {"smaller", stop, [](Case&) {}},
      {"larger", report, [](Case& c) { c.peer.map = foreign(2); }},
      {"larger by now, but another member refuses", stop,
       [](Case& c) {
         c.peer.map = foreign(2);
         c.own.has_refusing_member = true;
       }},
      {"the larger one has a refusing member", report, [](Case& c) { c.peer.is_refusing = true; }},
      {"members that are down do not count", report,
       [](Case& c) {
         ClusterMap map = *c.peer.map;
         map.nodes.edit(2).state = NodeState::down;
         map.nodes.edit(3).state = NodeState::down;
         c.peer.map = ptr(map);
       }},
      {"the peer is a former member", report, [](Case& c) { c.make_peer_former(); }},
      {"the own use is unknown", stop, [](Case& c) { c.own.use = TableUse::unknown; }},
      {"the use of the larger one is unknown", report, [](Case& c) { c.peer.use = TableUse::unknown; }},
      {"the larger one is unused", report, [](Case& c) { c.peer.use = TableUse::unused; }},
      {"the larger one has no majority", ignore, [](Case& c) { c.peer.holds_lease = false; }},
      {"the peer has other seeds", report, [](Case& c) { c.peer.seeds_digest = 3; }},
      {"a user has ended the refusal", report, [](Case& c) { c.own.tolerated = c.peer.map->table(); }},
      {"recovered by force", report, [](Case& c) { c.own.map = recovered(); }},
  };
  for (const auto& row : table) {
    CAPTURE(row.name);
    Case c;
    c.be_smaller();
    row.change(c);
    CHECK(judge_cluster(c.own, c.peer, c.former) == row.expected);
  }
}

TEST_CASE("of two clusters of one size, exactly one stops serving") {
  Case one;
  one.be_smaller();
  one.peer.map = foreign(3);
  Case other = one;
  other.own.map = one.peer.map;
  other.peer.map = one.own.map;
  const auto stops = [](const Case& c) { return judge_cluster(c.own, c.peer, c.former) == ClusterVerdict::stop; };
  CHECK(stops(one) != stops(other));
}

}  // namespace dht::testing::cluster_verdict_test
