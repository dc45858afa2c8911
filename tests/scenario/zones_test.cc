// Zones: copies and voters are kept apart, and the loss of a zone needs no operator.
#include <doctest/doctest.h>

#include <dht/zones.h>

#include "support/durable_cluster.h"
#include "support/workload.h"

namespace dht::testing {

namespace {

/// Each letter of `zones` is the zone in which one node starts. The text must outlive the cluster.
ClusterOptions in_zones(const std::string& zones, bool is_durable) {
  return {.nodes = zones.size(), .durable = is_durable, .on_new_process = [&zones](const NewProcess& process) {
            process.options.zone = zones.substr(process.node, 1);
            return nullptr;
          }};
}

ZoneReport zones_of(Cluster& cluster, std::size_t seen_by = 0) { return report_zones(*cluster.node(seen_by).map()); }

}  // namespace

TEST_CASE("the leader's zone is lost: no entry is lost, and the other zones make the missing copies") {
  for (const std::string zones : {"aaabbbccc", "aaaabc"}) {
    for (const bool is_durable : {false, true}) {
      CAPTURE(zones);
      CAPTURE(is_durable);
      Cluster cluster(in_zones(zones, is_durable));
      put_all(cluster, 0, 200, "v");
      REQUIRE(zones_of(cluster).survives_loss);
      for (std::size_t i = 0; zones[i] == 'a'; ++i)
        cluster.crash(i, MemoryNetwork::Crash::machine);
      cluster.run_for(std::chrono::seconds(4));
      CHECK(found(cluster, 5, 200, "v") == 200);
      put_all(cluster, 4, 200, "w");
      cluster.run_for(std::chrono::seconds(25));
      CHECK(is_whole(cluster));
      for (const ZoneStatus& zone : zones_of(cluster, 5).zones)
        CHECK(zone.all_copies == 0);
    }
  }
}

TEST_CASE("a durable voter is lost for good, and later a zone: no operator is needed") {
  const std::string zones = "aabbcc";
  Cluster cluster(in_zones(zones, true));
  put_all(cluster, 0, 200, "v");
  const std::size_t voter = cluster.node(0).map()->is_voter(cluster.node(4).id()) ? 4 : 5;
  cluster.crash(voter, MemoryNetwork::Crash::machine);
  cluster.run_for(std::chrono::seconds(25));
  CHECK(zones_of(cluster).survives_loss);
  cluster.crash(0, MemoryNetwork::Crash::machine);
  cluster.crash(1, MemoryNetwork::Crash::machine);
  cluster.run_for(std::chrono::seconds(4));
  CHECK(found(cluster, 2, 200, "v") == 200);
}

TEST_CASE("the advice tells in advance how much the loss of a large zone would put on a small one") {
  const std::string zones = "aaaabbbbc";
  ClusterOptions options = with_two_copies(in_zones(zones, false));
  options.node.partitions = 64;
  Cluster cluster(std::move(options));
  CHECK(zones_of(cluster).advice ==
        std::vector<std::string>{"Without zone \"a\" a member in zone \"c\" would hold 64 partitions. The average "
                                 "would be 25. Add members to zone \"c\"."});
  for (std::size_t i = 0; zones[i] == 'a'; ++i)
    cluster.crash(i);
  cluster.run_for(std::chrono::seconds(6));
  for (const PartitionRecord& partition : cluster.node(8).map()->partitions)
    CHECK(partition.is_held_by(cluster.node(8).id()));
}

TEST_CASE("the copies into a second zone do not slow down for clients") {
  Cluster cluster({.nodes = 2, .node = {.zone = "a", .partitions = 256}});
  scenario::Workload workload(cluster, {0, 1});
  workload.begin();
  const PendingStatus join = cluster.join(cluster.add_node({.zone = "b"}), 0);
  // Quiet copies would take more than a second.
  CHECK(cluster.run_until([&] { return join.is_done(); }, std::chrono::milliseconds(300)));
  workload.finish();
}

TEST_CASE("a running cluster gets zones by restarts with other zone names") {
  std::string zones = "aaaaaa";
  Cluster cluster(in_zones(zones, true));
  put_all(cluster, 0, 200, "v");
  zones = "aabbcc";
  for (std::size_t i = 2; i < zones.size(); ++i) {
    stop_in_order(cluster, i);
    cluster.restart(i);
    cluster.run_for(std::chrono::seconds(5));
    if (i == 2) CHECK(zones_of(cluster).advice.back().ends_with("Add members to zone \"b\" to make the shares even."));
  }
  CHECK(zones_of(cluster).survives_loss);
  CHECK(zones_of(cluster).advice.empty());
  CHECK(found(cluster, 5, 200, "v") == 200);
}

}  // namespace dht::testing
