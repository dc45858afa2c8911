// What the leader concludes from reports about room.
#include "leader/room.h"

#include <doctest/doctest.h>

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

TEST_CASE("a durable member of release 0.4.0 keeps room to rewrite all its data") {
  const ClusterMap map = durable(even_map(1, 4));
  NodeReport report{.statistics = {.bytes = 10'000}, .usage = {.release = 4000, .free_disk_bytes = 90'000}};
  CHECK(survey_with(map, report).room(NodeId{1}, CopyPurpose::repair) == 48'750 - 48'750 / 16 - 10'000);
  report.usage.free_disk_bytes = 0;
  CHECK(survey_with(map, report).room(NodeId{1}, CopyPurpose::repair) == 0);
  CHECK(survey_with(map, report).room(NodeId{1}, CopyPurpose::rescue) == kUnlimitedRoom);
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
  CHECK(bench.answer(bench.heartbeat(1)).warnings.at(0) == Warning{Warning::Kind::no_room_for_copies, {}, 1, 60'000});
  bench.reports[3].usage.space = cluster::space_on_disk({0, 110'000, 130'000, 160'000});
  bench.heartbeat(3);
  bench.choose_all();
  CHECK(learners_of(bench.map(), NodeId{3}) == 1);
}

}  // namespace
}  // namespace dht::testing
