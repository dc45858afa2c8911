// The cluster time after restarts with wrong wall clocks.
#include <array>
#include <chrono>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/durable_cluster.h"

namespace dht::testing {

using namespace std::chrono_literals;

namespace {

struct RestartedClocks {
  explicit RestartedClocks(std::uint64_t seed) : cluster(options(seed)) {
    cluster.table(0).put("key", "value", {.ttl = 1h});
    cluster.run_for(1s);
  }

  ClusterOptions options(std::uint64_t seed) {
    ClusterOptions result = durable(3, seed);
    result.on_new_process = [this](const NewProcess& process) {
      process.scheduler.set_wall_offset(ahead.at(process.node));
      return nullptr;
    };
    return result;
  }

  /// The minutes that the entry has left after an outage of ten minutes; zero if it has expired.
  std::int64_t minutes_left(std::size_t stopped, std::size_t restarted) {
    for (std::size_t i = 0; i < stopped; ++i)
      cluster.crash(i);
    if (stopped < 3) cluster.pause(2);  // its clock runs on
    cluster.run_for(10min);
    if (stopped < 3) cluster.resume(2);
    for (std::size_t i = 0; i < restarted; ++i)
      cluster.restart(i);
    cluster.run_for(6s);
    const auto entry = cluster.table(0).get("key");
    return entry ? std::chrono::round<std::chrono::minutes>(entry->ttl.value_or(0ms)).count() : 0;
  }

  std::array<std::chrono::hours, 3> ahead{};
  Cluster cluster;
};

}  // namespace

TEST_CASE("a restarted node logs the downtime that its wall clock shows") {
  std::string log;
  std::chrono::hours ahead{0};
  ClusterOptions options = durable(1);
  options.on_new_process = [&](const NewProcess& process) {
    process.scheduler.set_wall_offset(ahead);
    process.options.log = [&](LogLevel, std::string_view line) { log += line; };
    return nullptr;
  };
  Cluster cluster(std::move(options));
  cluster.run_for(2s);
  std::string expected = "down for about 8 h 5 min";
  SUBCASE("ahead") { ahead = 8h; }
  SUBCASE("behind") {
    ahead = -1h;
    expected = "54 min earlier than at the last run";
  }
  cluster.crash(0);
  cluster.run_for(5min);
  cluster.restart(0);
  cluster.run_for(1s);
  CHECK(log.find(expected) != std::string::npos);
}

TEST_CASE("one wrong wall clock does not move the time of three restarted voters") {
  for (std::size_t wrong = 0; wrong < 3; ++wrong) {
    for (const auto step : {24h, -24h}) {
      RestartedClocks test(1);
      test.ahead.at(wrong) = step;
      CHECK(test.minutes_left(3, 3) == 50);
    }
  }
}

TEST_CASE("of two restarted voters the earlier clock counts, but the time does not go back") {
  for (std::size_t wrong = 0; wrong < 2; ++wrong) {
    for (const auto step : {24h, -24h}) {
      RestartedClocks test(2);
      test.ahead.at(wrong) = step;
      CHECK(test.minutes_left(3, 2) == (step > 0h ? 50 : 60));
    }
  }
}

TEST_CASE("the time of a member that has kept running beats two wall clocks") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    RestartedClocks test(seed);
    test.ahead = {24h, 24h, 0h};
    CHECK(test.minutes_left(2, 2) == 50);
  }
}

TEST_CASE("an offset that was stored while the wall clock was wrong is outvoted") {
  for (std::size_t wrong = 0; wrong < 3; ++wrong) {
    RestartedClocks test(3);
    test.cluster.scheduler(wrong).set_wall_offset(-24h);
    test.cluster.run_for(1s);
    CHECK(test.minutes_left(3, 3) == 50);
  }
}

}  // namespace dht::testing
