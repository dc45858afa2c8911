#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "leader_election.h"

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>

namespace {

using namespace std::chrono_literals;

TEST_CASE("the leader leads as long as it renews its term") {
  dht::testing::FakeTable table;
  LeaderElection anna{table, "leader", "anna", 10s};
  LeaderElection berta{table, "leader", "berta", 10s};
  for (int i = 0; i < 5; ++i) {
    CHECK(anna.lead());
    CHECK_FALSE(berta.lead());
    table.advance_time(9s);
  }
  table.advance_time(1s);
  CHECK(berta.lead());
  CHECK_FALSE(anna.lead());
}

TEST_CASE("a leader that resigns makes room immediately") {
  dht::testing::FakeTable table;
  LeaderElection anna{table, "leader", "anna"};
  LeaderElection berta{table, "leader", "berta"};
  CHECK(anna.lead());
  berta.resign();  // changes nothing, because berta does not lead
  CHECK_FALSE(berta.lead());
  anna.resign();
  CHECK(berta.lead());
}

TEST_CASE("if the leader hangs, another candidate takes over, and the old leader's token is refused") {
  dht::testing::Cluster cluster{{.nodes = 3}};
  LeaderElection anna{cluster.table(0), "leader", "anna", 10s};
  LeaderElection berta{cluster.table(1), "leader", "berta", 10s};
  Fence fence;

  const dht::Version old_token = anna.lead();
  CHECK(fence.admits(old_token));
  cluster.pause(0);
  dht::Version new_token = 0;
  while ((new_token = berta.lead()) == 0)
    berta.wait();
  CHECK(fence.admits(new_token));

  cluster.resume(0);
  CHECK_FALSE(fence.admits(old_token));
  CHECK_FALSE(anna.lead());
  CHECK(fence.admits(berta.lead()));
}

}  // namespace
