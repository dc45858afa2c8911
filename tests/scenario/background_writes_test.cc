// The changes that a primary makes by itself must not cost an idle partition a backup that has stopped.
#include <algorithm>
#include <cstddef>
#include <string>

#include <doctest/doctest.h>

#include <dht/watch.h>

#include "support/accounts.h"
#include "support/durable_cluster.h"

namespace scenario::transactions {
namespace {

struct StoppedBackup : ThreeCopies {
  bool has_all_holders() {
    const auto has_three = [](const dht::PartitionRecord& record) { return record.holders() == 3; };
    return std::ranges::all_of(cluster.node(0).map()->partitions, has_three);
  }
  void stop_for(dht::Duration time) {
    dht::testing::stop_in_order(cluster, 2);
    cluster.run_for(time);
  }
};

TEST_CASE_FIXTURE(StoppedBackup, "a home forgets its decisions only when its stopped backup has returned") {
  REQUIRE_FALSE(run(0, transfer(a, b)).error);
  REQUIRE_FALSE(run(2, transfer(c, b)).error);
  cluster.run_for(50ms);
  stop_for(20s);
  CHECK(has_all_holders());
  CHECK(reserved_entries(0) == 2);
  SUBCASE("it returns") { cluster.restart(2); }
  SUBCASE("a write removes it") {
    cluster.table(0).put(a, "1");
    cluster.table(0).put(c, "1");
  }
  check_nothing_is_left();
}

TEST_CASE_FIXTURE(StoppedBackup, "a home that waits to stop does not forget its decisions") {
  const std::size_t home = (leader_of(cluster, 0) + 1) % 3;
  REQUIRE_FALSE(run(home, transfer(key_of(home, "from"), key_of((home + 1) % 3, "to"))).error);
  cluster.run_for(700ms);
  REQUIRE(reserved_entries(home) == 1);
  // The hand-over cannot begin, and the home serves until its lease ends.
  cluster.network().set_filter([&](const dht::Address& from, const dht::Address& /*to*/, dht::Lane lane, dht::Frame) {
    return lane != dht::Lane::control || from != cluster.address(home);
  });
  cluster.step_aside(home);
  cluster.run_for(600ms);
  CHECK(reserved_entries(home) == 1);
}

TEST_CASE_FIXTURE(StoppedBackup, "an expiry that nobody waits for spares a stopped backup for a while") {
  cluster.table(0).put(a, "value", {.ttl = 1s});
  stop_for(25s);
  CHECK(has_all_holders());
  CHECK(cluster.node(0).metrics().expired == 0);
  SUBCASE("a read meets the entry") { CHECK_FALSE(cluster.table(0).get(a)); }
  SUBCASE("the time ends") { cluster.run_for(10s); }
  CHECK(cluster.node(0).metrics().expired == 1);
}

TEST_CASE_FIXTURE(StoppedBackup, "the feeds of a former watch are closed without the loss of a stopped backup") {
  dht::Watch(cluster.table(0), {.prefix = "account"}).next();
  cluster.run_for(5s);
  stop_for(8min);
  CHECK(has_all_holders());
}

}  // namespace
}  // namespace scenario::transactions
