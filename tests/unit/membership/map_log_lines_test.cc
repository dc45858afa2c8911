#include "membership/context/map_log_lines.h"

#include <doctest/doctest.h>

#include "../map/maps.h"
#include "map/map_change.h"

namespace dht::testing {
namespace {

using cluster::MapChange;
using cluster::MapLogLine;
using Lines = std::vector<std::string>;

constexpr NodeId kSelf{1};

ClusterMap changed(const ClusterMap& map, auto operation) {
  MapChange change(map);
  operation(change);
  return std::move(change).finish();
}

Lines describe_changes(const ClusterMap& before, const ClusterMap& after, NodeId self) {
  Lines lines;
  for (const MapLogLine& item : cluster::describe_changes(before, after, self))
    lines.push_back(item.line);
  return lines;
}

}  // namespace

TEST_CASE("a node is reported when it has joined and when it has left, but not while it is joining") {
  const ClusterMap two = even_map(2, 8);
  const ClusterMap joining = changed(two, [](MapChange& change) {
    change.add_joining({.id = NodeId{3}, .name = "n3", .address = {"host3", 9876}});
  });
  CHECK(describe_changes(two, joining, kSelf).empty());
  const ClusterMap three = changed(joining, [](MapChange& change) { change.activate(NodeId{3}); });
  CHECK(describe_changes(joining, three, kSelf) == Lines{"n3 at host3:9876 has joined: 3 members"});
  CHECK(describe_changes(two, three, kSelf) == Lines{"n3 at host3:9876 has joined: 3 members"});
  CHECK(describe_changes(joining, three, NodeId{3}).empty());
  const ClusterMap left = changed(three, [](MapChange& change) { change.remove_node(NodeId{3}); });
  CHECK(describe_changes(three, left, kSelf) == Lines{"n3 has left: 2 members"});
  CHECK(describe_changes(joining, two, kSelf).empty());  // a join that was given up
}

TEST_CASE("a node that is gone is reported once, and so is its return") {
  const ClusterMap up = even_map(2, 8);
  const ClusterMap down = changed(up, [](MapChange& change) { change.mark_down(NodeId{2}); });
  CHECK(describe_changes(up, down, kSelf) ==
        Lines{"n2 at host2:9876 is down: its 4 partitions are not served until it answers again"});
  CHECK(cluster::describe_changes(up, down, kSelf).front().level == LogLevel::warning);
  CHECK(describe_changes(down, down, kSelf).empty());
  CHECK(describe_changes(down, up, kSelf) == Lines{"n2 at host2:9876 is back: 2 members"});
}

TEST_CASE("moves are reported when they begin and when all have ended, and a new leader when it leads") {
  const ClusterMap quiet = even_map(2, 8);
  const PartitionId of_two = quiet.partitions[0].primary == NodeId{2} ? 0 : 1;
  const ClusterMap moving = changed(quiet, [&](MapChange& change) { change.add_learner(of_two, kSelf); });
  CHECK(describe_changes(quiet, moving, kSelf) == Lines{"partitions begin to move"});
  CHECK(describe_changes(moving, moving, kSelf).empty());
  const ClusterMap moved = changed(moving, [&](MapChange& change) { change.hand_over(of_two, kSelf, {}); });
  CHECK(describe_changes(moving, moved, kSelf) == Lines{"partitions have moved: this node is primary for 5 of 8"});
  const ClusterMap led = changed(quiet, [](MapChange& change) { change.set_leader(NodeId{2}); });
  CHECK(describe_changes(quiet, led, kSelf) == Lines{"n2 leads the cluster"});
}

}  // namespace dht::testing
