// What the leader concludes from reports about room.
#include "leader/room/room.h"

#include <doctest/doctest.h>

#include "leader/room_doubt.h"
#include "leader_bench.h"

namespace dht::testing {
namespace {

using cluster::CopyPurpose;

NodeReport report_of_disk(std::uint64_t used_bytes, std::uint64_t held_bytes, std::uint32_t held) {
  return {.usage = {.space = cluster::space_on_disk({used_bytes, 100'000, 120'000, 150'000})},
          .copies = {.held = held, .held_bytes = held_bytes}};
}

cluster::RoomSurvey survey_with(const ClusterMap& map, const NodeReport& report) {
  cluster::MemberTracker members(map.leader, map);
  members.take_report(*members.find(NodeId{1}), report, map.revision);
  return {map, members};
}

TEST_CASE("a large partition does not raise the estimate of the others") {
  NodeReport report = report_of_disk(53'000, 53'000, 4);
  report.copies.largest = {{2, 50'000}, {99, 0}};
  report.copies.held = 5;
  const auto survey = survey_with(durable(copied_map(2)), report);
  CHECK(survey.size(2) == 50'000);
  CHECK(survey.size(0) == 1000);
  CHECK(survey.size(1) == 1000);  // its primary has not reported
}

TEST_CASE("room counts compression, and the copies in flight") {
  ClusterMap map = durable(even_map(2, 4));
  const auto room = [&](const NodeReport& report) {
    return survey_with(map, report).room(NodeId{1}, CopyPurpose::rebalance);
  };
  const std::uint64_t plain = room(report_of_disk(40'000, 40'000, 2));
  CHECK(plain == 97'500 - 97'500 / 128 - 40'000);
  CHECK(room(report_of_disk(40'000, 160'000, 2)) == 4 * plain);
  map.partitions.edit(1).learners = {{NodeId{1}, 1}};
  NodeReport halfway = report_of_disk(50'000, 40'000, 2);
  halfway.copies.incoming_bytes = 10'000;
  CHECK(room(halfway) == plain - 20'000);
}

TEST_CASE("after a member has ended a copy, the leader waits for clearly more room") {
  LeaderBench bench(copied_map(3, 2, 1));
  bench.reports[1] = report_of_disk(60'000, 60'000, 1);
  bench.reports[3] = report_of_disk(0, 0, 0);
  bench.let_die(2);
  REQUIRE(learners_of(bench.map(), NodeId{3}) == 1);
  bench.reports[3].copies.given_up = 1;
  bench.heartbeat(3);
  bench.report_lost(0);
  bench.choose_all();
  bench.pass(10 * LeaderBench::kLease);
  CHECK(bench.proposed == nullptr);
  CHECK(bench.answer(bench.heartbeat(1)).heartbeat.warnings.at(0) ==
        Warning{Warning::Kind::no_room_for_copies, {}, 1, 60'000});
  bench.reports[3].usage.space = cluster::space_on_disk({0, 110'000, 130'000, 160'000});
  bench.heartbeat(3);
  bench.choose_all();
  CHECK(learners_of(bench.map(), NodeId{3}) == 1);
}

TEST_CASE("a full storage that tells no size has no more room because further copies have filled it") {
  const auto full_at = [](std::uint64_t used_bytes) {
    NodeReport report{.usage = {.space = cluster::space_on_disk({used_bytes, used_bytes + 1})}};
    report.copies.given_up = 1;
    return report;
  };
  cluster::RoomDoubt doubt;
  CHECK(doubt.update({}, full_at(100'000), {}, LeaderBench::kLease));
  CHECK_FALSE(doubt.update(full_at(100'000), full_at(120'000), {}, LeaderBench::kLease));
  CHECK(doubt.exists());
}

/// The only partition has three copies, and a minimum of two. Node 2 is the member without a copy.
LeaderBench bench_with_minimum(std::uint64_t primary, std::vector<NodeId> backups) {
  ClusterMap map = durable(copied_map(4, 3, 1));
  map.copies = {.replicas = 3, .minimum = 2, .wanted_minimum = 2};
  map.partitions.edit(0).primary = NodeId{primary};
  map.partitions.edit(0).backups = std::move(backups);
  return LeaderBench(std::move(map));
}

void fill_disk_of_node_2(LeaderBench& bench) {
  for (const NodeRecord& node : bench.map().nodes)
    bench.reports[node.id.value] = report_of_disk(60'000, 60'000, 1);
  bench.reports[2] = report_of_disk(120'000, 0, 0);
  bench.know_newest_map = true;
  bench.pass(LeaderBench::kMoment);
  bench.choose_all();
}

TEST_CASE("a leaving member that has kept a copy for lack of room gets no new one when it loses that copy") {
  LeaderBench bench = bench_with_minimum(1, {NodeId{3}, NodeId{4}});
  fill_disk_of_node_2(bench);
  bench.let_die(4);
  bench.leave(3);
  bench.choose_all();
  REQUIRE(bench.state(3) == NodeState::leaving);
  REQUIRE(bench.partition(0).has_backup(NodeId{3}));
  bench.report_of(0).lost_backups = bench.partition(0).backups;
  bench.heartbeat(1);
  bench.choose_all();
  bench.pass(2 * LeaderBench::kLease);
  bench.choose_all();
  CHECK(bench.partition(0).backups.empty());
  CHECK(bench.partition(0).learners.empty());
}

TEST_CASE("for the minimum, a hand-over keeps the leaving primary rather than a backup that is down") {
  LeaderBench bench = bench_with_minimum(4, {NodeId{1}, NodeId{3}});
  fill_disk_of_node_2(bench);
  bench.let_die(3);
  bench.leave(4);
  bench.choose_all();
  bench.pass(LeaderBench::kMoment);
  REQUIRE_FALSE(bench.ordered.empty());
  bench.report_stopped(0);
  bench.choose_all();
  CHECK(bench.partition(0).primary == NodeId{1});
  CHECK(bench.partition(0).backups == std::vector{NodeId{4}});
}

TEST_CASE("a leaving member gives up a copy without a replacement only after the other holder has answered") {
  for (const bool has_crashed : {false, true}) {
    for (const std::uint64_t primary : {3U, 4U}) {
      ClusterMap map = durable(copied_map(4, 2, 1));
      map.partitions.edit(0).primary = NodeId{primary};
      map.partitions.edit(0).backups = {NodeId{primary == 3 ? 4U : 3U}};
      LeaderBench bench(std::move(map));
      fill_disk_of_node_2(bench);
      bench.reports[1] = bench.reports[2];
      bench.pass(LeaderBench::kMoment);
      if (has_crashed) bench.silent = {4};
      bench.leave(3);
      bench.choose_all();
      bench.pass(LeaderBench::kLease / 2);
      bench.choose_all();
      CHECK((bench.partition(0).is_held_by(NodeId{3}) && bench.ordered.empty()) == has_crashed);
    }
  }
}

}  // namespace
}  // namespace dht::testing
