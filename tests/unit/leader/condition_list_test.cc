#include "leader/health/condition_list.h"

#include <doctest/doctest.h>

#include "../map/maps.h"

namespace dht::cluster {

TEST_CASE("one answer brings a member's list up to date, whatever was lost, late, or sent by an earlier leader") {
  std::mt19937_64 random(1);
  ConditionList list(random());
  KnownConditions copy;
  std::map<NodeId, wire::MemberCondition> expected;
  std::vector<wire::ConditionUpdate> late(4);
  for (int step = 0; step < 5000; ++step) {
    const NodeId node{1 + random() % 6};
    list.set(node, expected[node] = static_cast<wire::MemberCondition>(random() % 3));
    if (expected[node] == wire::MemberCondition::normal) expected.erase(node);
    if (random() % 30 == 0) {
      list.keep_only(testing::even_map(5, 1));
      expected.erase(NodeId{6});
    }
    if (random() % 50 == 0) {
      list = ConditionList(random());
      expected.clear();
    }
    if (random() % 3 == 0) copy.apply(late[random() % late.size()]);
    const auto update = list.changes_since(copy.version());
    if (update && random() % 2 == 0) {
      late[random() % late.size()] = *update;
      continue;
    }
    if (update) copy.apply(*update);
    REQUIRE(copy.members() == expected);
    CHECK_FALSE(list.changes_since(copy.version()));
  }
}

}  // namespace dht::cluster
