// What the DirectoryCheck makes of the answers of other nodes.
#include "membership/recovery/directory_verdict.h"

#include <chrono>
#include <string>

#include <doctest/doctest.h>

#include "../map/maps.h"
#include "verdict_maps.h"

namespace dht::testing::directory_verdict_test {

using namespace cluster;
using namespace verdict_maps;

/// Node 3 of three has waited for two leases, and the leader answers.
struct Case {
  ClusterMapPtr map = ptr(even_map(3, 4));
  Duration lease = std::chrono::milliseconds(map->settings.lease_ms);
  OwnDirectory own{.self = NodeId{3}, .boot = 7, .map = map, .elapsed = 2 * lease};
  DirectoryEvidence evidence{.newest = map, .compared = {own.self}};
  wire::Answer answer{};
  std::error_code error{};
  StoredClaims stored{};
  bool has_tried_all = true;

  Case() {
    answer.hello.who = NodeId{1};
    answer.map = map;
    answer.hello.holds_lease = true;
  }
  void hear() { add_evidence(evidence, own, {.error = error, .answer = answer}, stored); }
  /// Node 1 has forgotten claims. The next answer is from node 2, which has not.
  void hear_of_bad_disk(std::uint32_t minimum) {
    ClusterMap next = *map;
    next.copies.minimum = minimum;
    own.map = ptr(next);
    stored.of_peer = 1;
    hear();
    answer.hello.who = NodeId{2};
    answer.hello.claims = 1;
    answer.hello.knows_map = true;
  }
  void be_down_at_the_start() {
    ClusterMap next = *map;
    ++next.revision;
    next.nodes.edit(2).state = NodeState::down;
    answer.map = ptr(next);
    own.elapsed = {};
  }
};

TEST_CASE("the verdict of the DirectoryCheck") {
  using Verdict = DirectoryVerdict;
  const struct {
    std::string name;
    Verdict expected;
    void (*change)(Case&);
  } table[] = {
      {"a majority agrees", Verdict::current, [](Case&) {}},
      {"a former lease may last", Verdict::undecided, [](Case& c) { c.own.elapsed = c.lease / 2; }},
      {"marked down", Verdict::current, [](Case& c) { c.be_down_at_the_start(); }},
      {"marked down, but a twin may still answer", Verdict::undecided,
       [](Case& c) {
         c.be_down_at_the_start();
         c.has_tried_all = false;
       }},
      {"silence", Verdict::no_majority, [](Case& c) { c.error = Errc::unreachable; }},
      {"another cluster", Verdict::no_majority, [](Case& c) { c.answer.map = foreign(3); }},
      {"claims are missing", Verdict::outdated, [](Case& c) { c.stored.lacks_own = true; }},
      {"the count may still grow", Verdict::undecided,
       [](Case& c) {
         c.stored.lacks_own = true;
         c.own.elapsed = c.lease;
       }},
      {"the count grows", Verdict::superseded,
       [](Case& c) {
         c.stored.lacks_own = true;
         c.hear();
         ++c.answer.remembered;
       }},
      {"the filter rejects this process", Verdict::outdated,
       [](Case& c) {
         c.stored.lacks_own = true;
         c.error = Errc::conflict;
       }},
      {"a fork", Verdict::no_majority,
       [](Case& c) {
         c.stored.lacks_own = c.answer.is_forked = true;
         c.error = Errc::conflict;
       }},
      {"a twin answers", Verdict::superseded, [](Case& c) { c.answer.hello.who = c.own.self; }},
      {"this process answers", Verdict::no_majority,
       [](Case& c) {
         c.answer.hello.who = c.own.self;
         c.answer.hello.boot = c.own.boot;
       }},
      {"the others were restored", Verdict::ahead, [](Case& c) { c.stored.of_peer = 1; }},
      {"one bad disk", Verdict::current, [](Case& c) { c.hear_of_bad_disk(2); }},
      {"one bad disk without a minimum", Verdict::ahead, [](Case& c) { c.hear_of_bad_disk(1); }},
      {"one bad disk, and perhaps a forgotten map", Verdict::no_majority,
       [](Case& c) {
         c.hear_of_bad_disk(2);
         c.answer.hello.knows_map = false;
       }},
      {"one bad disk, and a forgotten map", Verdict::no_majority,
       [](Case& c) {
         c.hear_of_bad_disk(2);
         c.answer.is_forked = true;
         c.error = Errc::conflict;
       }},
      {"two restored members", Verdict::ahead,
       [](Case& c) {
         c.hear_of_bad_disk(2);
         c.answer.hello.claims = 0;
       }},
      {"a restored node that does not serve", Verdict::current,
       [](Case& c) {
         c.stored.of_peer = 1;
         c.answer.hello.holds_lease = false;
       }},
      {"a forced recovery", Verdict::recovered, [](Case& c) { c.answer.map = recovered(); }},
      {"a recovery beside a majority", Verdict::current,
       [](Case& c) {
         c.hear();
         c.answer.map = recovered();
       }},
  };
  for (const auto& row : table) {
    CAPTURE(row.name);
    Case c;
    row.change(c);
    c.hear();
    CHECK(judge_directory(c.evidence, c.own, c.has_tried_all) == row.expected);
  }
}

TEST_CASE_FIXTURE(Case, "a member that serves with an older map for more than a lease is in another chain") {
  ClusterMap later = *map;
  ++later.revision;
  evidence.newest = own.map = ptr(later);
  hear();
  CHECK_FALSE(shows_fork(evidence, own, answer));
  CHECK(judge_directory(evidence, own, true) == DirectoryVerdict::no_majority);
  own.elapsed += 2 * lease;
  hear();
  CHECK(shows_fork(evidence, own, answer));
}

}  // namespace dht::testing::directory_verdict_test
