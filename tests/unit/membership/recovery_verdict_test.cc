// When a member may recover its cluster by force, and when it can follow a recovery.
#include "membership/recovery/recovery_verdict.h"

#include <string>

#include <doctest/doctest.h>

#include "../map/maps.h"
#include "verdict_maps.h"

namespace dht::testing::recovery_verdict_test {

using namespace cluster;
using namespace verdict_maps;

/// Node 1 of five voters reaches only node 2.
struct Case {
  ClusterMap own = even_map(5, 4);
  RecoverySurvey survey{.self = NodeId{1}, .began_with = ptr(own), .newest = ptr(own)};
  bool is_leading = false;

  Case() { hear(2); }
  wire::Answer& answer() { return survey.answers.back().greeting.answer; }
  wire::Answer& hear(std::uint64_t node) {
    survey.answers.push_back({.name = node_record(node).name});
    answer().hello.who = NodeId{node};
    answer().map = survey.newest;
    return answer();
  }
};

TEST_CASE("the verdict on a forced recovery") {
  const struct {
    std::string name;
    std::string expected;
    void (*change)(Case&);
  } table[] = {
      {"a minority", "", [](Case&) {}},
      {"a majority", "a majority of the voters answers", [](Case& c) { c.hear(3); }},
      {"a leader with a majority", "a majority of the voters answers, and this node leads",
       [](Case& c) { c.is_leading = c.hear(3).hello.holds_lease = true; }},
      {"alone", "this node is the only member",
       [](Case& c) {
         c.own = even_map(1, 4);
         c.survey = {.self = NodeId{1}, .began_with = ptr(c.own), .newest = ptr(c.own)};
       }},
      {"a voter has gone elsewhere", "", [](Case& c) { c.hear(3).map = foreign(3); }},
      {"a lease", "n2 holds a lease", [](Case& c) { c.answer().hello.holds_lease = true; }},
      {"a lease from this leader", "", [](Case& c) { c.is_leading = c.answer().hello.holds_lease = true; }},
      {"two at once", "n2 was asked to recover", [](Case& c) { c.answer().hello.recovers = true; }},
      {"the own answer", "", [](Case& c) { c.hear(1).hello.recovers = true; }},
      {"too late", "the cluster was recovered already", [](Case& c) { c.answer().map = recovered(); }},
      {"an old directory", "the directory of this node", [](Case& c) { c.survey.answers[0].lacks_claims = true; }},
      {"a new map", "the cluster has changed", [](Case& c) { ++c.own.revision; }},
      {"removed meanwhile", "the cluster has changed", [](Case& c) { c.own = *foreign(1); }},
      {"no member", "this node is not a member", [](Case& c) { c.survey.self = NodeId{9}; }},
  };
  for (const auto& row : table) {
    CAPTURE(row.name);
    Case c;
    row.change(c);
    const RecoveryVerdict verdict = judge_recovery(c.survey, c.own, c.is_leading);
    CHECK(verdict.obstacle.starts_with(row.expected));
    CHECK((verdict.base != nullptr) == row.expected.empty());
  }
}

TEST_CASE("a forced recovery begins from the newest map, even if a voter has only accepted it") {
  Case c;
  ClusterMap accepted = c.own;
  ++accepted.revision;
  c.answer().reply.emplace().map = ptr(accepted);
  CHECK(judge_recovery(c.survey, c.own, false).base->revision == accepted.revision);
}

TEST_CASE("a member cannot follow a recovered map that expects a partition which has moved away") {
  ClusterMap own = even_map(3, 4);
  CHECK_FALSE(names_missing_partitions(*recovered(), own, NodeId{3}));
  own.partitions.edit(2).primary = NodeId{1};
  CHECK(names_missing_partitions(*recovered(), own, NodeId{3}));
}

}  // namespace dht::testing::recovery_verdict_test
