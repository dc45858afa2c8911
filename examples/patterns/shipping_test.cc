#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "shipping.h"

#include <chrono>
#include <stop_token>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>
#include <dht/testing/manual_scheduler.h>

namespace {

using namespace std::chrono_literals;

TEST_CASE("an order whose response was lost has one job") {
  dht::testing::ManualScheduler scheduler;  // on virtual time `take` may wait, and the test does not
  dht::testing::FakeTable table{scheduler};
  const Shipping shipping{table};
  table.apply_and_fail_next_write(dht::Errc::outcome_unknown);
  CHECK_THROWS_AS(shipping.order("anna-1", "tea"), std::system_error);
  shipping.order("anna-1", "tea");

  const dht::Queue<> jobs{table, "shipping"};
  CHECK(jobs.take().value().body == "anna-1");
  CHECK_FALSE(jobs.take({.wait = 10s}));
}

TEST_CASE("if a worker dies, another one ships its order") {
  dht::testing::Cluster cluster{{.nodes = 3}};
  const Shipping shipping{cluster.table(1)};
  shipping.order("anna-1", "tea");
  shipping.order("ben-1", "tea");
  REQUIRE(dht::Queue<>(cluster.table(0), "shipping").take());
  cluster.crash(0);

  std::stop_source stop;
  const auto stop_later = [&] {
    cluster.run_for(2 * dht::kDefaultLease);
    stop.request_stop();
  };
  cluster.race({[&] { shipping.work(stop.get_token()); }, stop_later});
  CHECK(shipping.parcels_of("tea") == 2);
}

}  // namespace
