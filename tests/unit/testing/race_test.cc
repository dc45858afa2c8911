#include <chrono>
#include <set>
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>
#include <dht/testing/race.h>

namespace dht::testing::races {
namespace {

using namespace std::chrono_literals;

/// Each of two callers appends its letter to a value, without a transaction.
std::string result_of_race(std::uint64_t seed) {
  Timeline timeline;
  ManualScheduler scheduler{timeline, 1};
  FakeTable table{scheduler};
  const auto append = [&table](char letter) {
    table.put("word", std::string(table.get("word").value_or(Entry()).value) + letter);
  };
  race(timeline, seed, {[&] { append('a'); }, [&] { append('b'); }});
  return table.get("word").value().value;
}

TEST_CASE("the seeds of a race reach every order, and each always the same") {
  std::set<std::string> results;
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    const std::string result = result_of_race(seed);
    CHECK(result_of_race(seed) == result);
    results.insert(result);
  }
  CHECK(results == std::set<std::string>{"a", "ab", "b", "ba"});
}

TEST_CASE("a caller can wait for a time and for another caller, and its exception comes when all have ended") {
  Timeline timeline;
  bool has_slept = false;
  bool has_ended = false;
  const auto sleeper = [&] {
    timeline.run_for(2h);
    has_slept = true;
  };
  const auto waiter = [&] {
    CHECK_FALSE(timeline.run_until([&] { return has_slept; }, 1s));
    has_ended = timeline.run_until([&] { return has_slept; }, 3h);
  };
  CHECK_THROWS_AS(race(timeline, 1, {sleeper, waiter, [] { throw std::logic_error("first"); }}), std::logic_error);
  CHECK(has_ended);
  CHECK(timeline.now().since_start < 2h + 1s);
  CHECK(timeline.is_idle());
}

}  // namespace
}  // namespace dht::testing::races
