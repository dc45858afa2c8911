// Two ways to test a class that uses dht::Table. FakeTable tests the class alone, and the test sets its time forward.
// Cluster has real nodes, which can join and leave.
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "session_store.h"

#include <cstddef>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>

namespace {

using namespace std::chrono_literals;

TEST_CASE("a session is known from its beginning to its end") {
  dht::testing::FakeTable table;
  SessionStore store{table};
  CHECK(store.begin("s1", "anna"));
  CHECK(store.user_of("s1") == "anna");
  CHECK_FALSE(store.user_of("s2"));
  store.end("s1");
  CHECK_FALSE(store.user_of("s1"));
}

TEST_CASE("a session lasts while its user comes back, and then ends by itself") {
  dht::testing::FakeTable table;
  SessionStore store{table, 30min};
  CHECK(store.begin("s1", "anna"));
  for (int visit = 0; visit < 5; ++visit) {
    table.advance_time(20min);
    CHECK(store.user_of("s1") == "anna");
  }
  table.advance_time(30min);
  CHECK_FALSE(store.user_of("s1"));
  CHECK(table.size() == 0);
}

TEST_CASE("an id that is taken is not given twice") {
  dht::testing::FakeTable table;
  SessionStore store{table};
  CHECK(store.begin("s1", "anna"));
  CHECK_FALSE(store.begin("s1", "berta"));
  CHECK(store.user_of("s1") == "anna");
}

TEST_CASE("an error of the table reaches the caller") {
  dht::testing::FakeTable table;
  SessionStore store{table};
  table.fail_next(dht::Errc::overloaded);
  CHECK_THROWS_AS(store.begin("s1", "anna"), std::system_error);
  CHECK_FALSE(store.user_of("s1"));
}

TEST_CASE("every server sees every session, while servers join and leave") {
  dht::testing::Cluster cluster{{.nodes = 3, .seed = 7}};
  SessionStore store{cluster.table(0)};
  CHECK(store.begin("s1", "anna"));
  const std::size_t newcomer = cluster.add_node();
  REQUIRE_FALSE(cluster.join_and_wait(newcomer, 1));
  REQUIRE_FALSE(cluster.leave_and_wait(0));
  CHECK(SessionStore{cluster.table(newcomer)}.user_of("s1") == "anna");
}

}  // namespace
