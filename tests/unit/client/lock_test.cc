#include <chrono>
#include <optional>
#include <stdexcept>
#include <type_traits>
#include <utility>

#include <doctest/doctest.h>

#include <dht/lock.h>
#include <dht/testing/fake_table.h>

namespace dht::locks {
namespace {

using namespace std::chrono_literals;

template <typename T>
constexpr bool kHasValueCompiles = requires {
  std::declval<T>().has_value();
};
template <typename T>
constexpr bool kComparisonCompiles = requires {
  std::declval<T>() != std::nullopt;
};

// `if (Lock::try_acquire(...)) work();` would work without the lock.
using Attempt = decltype(Lock::try_acquire(std::declval<Table&>(), "lock"));
static_assert(!std::is_constructible_v<bool, Attempt> && !kHasValueCompiles<Attempt>);
static_assert(std::is_constructible_v<bool, const Attempt&> && kHasValueCompiles<const Attempt&>);
static_assert(!kComparisonCompiles<Attempt> && kComparisonCompiles<const Attempt&>);
static_assert(std::is_convertible_v<Attempt, std::optional<Lock>>);

TEST_CASE("a guard outlives its lock, and does not hold for the next holder") {
  testing::FakeTable table;
  std::optional<Lock> lock(std::in_place, table, "lock");
  const TransactionStep guard = lock->guard();
  const std::string holder = table.get("lock").value_or(Entry{}).value;
  CHECK(table.try_transact({guard, TransactionStep::put("report", "first")}));
  lock.reset();
  lock.emplace(table, "next");  // these locks may reuse the memory of the first one
  const Lock successor{table, "lock"};
  CHECK(guard.key == "lock");
  CHECK(guard.condition.value == holder);
  CHECK_FALSE(table.try_transact({guard, TransactionStep::put("report", "second")}));
}

TEST_CASE("a lock is renewed while it exists, and keeps its token") {
  testing::FakeTable table;
  Version first_token = 0;
  {
    const Lock lock{table, "lock", {.owner = "anna"}};
    first_token = lock.token();
    CHECK(first_token == version_of(table.get("lock")));
    table.advance_time(1h);
    CHECK(lock.is_held());
    CHECK(lock.token() == first_token);
    CHECK(std::string(table.get("lock").value_or(Entry{}).value).starts_with("anna "));
    const auto second = Lock::try_acquire(table, "lock", {.owner = "anna"});
    CHECK_FALSE(second);
  }
  CHECK(table.size() == 0);
  CHECK(Lock(table, "lock").token() > first_token);
}

TEST_CASE("a lock that another holder has taken is lost once, and its release leaves the entry") {
  testing::FakeTable table;
  int losses = 0;
  Lock lock{table, "lock", {.on_lost = [&] { ++losses; }}};
  table.put("lock", "thief");
  table.advance_time(2s);
  CHECK_FALSE(lock.is_held());
  table.advance_time(1h);
  lock.release();
  CHECK(losses == 1);
  CHECK(table.size() == 1);
}

TEST_CASE("a lock survives failed renewals, and is lost before its entry expires") {
  testing::FakeTable table;
  int losses = 0;
  const Lock lock{table, "lock", {.on_lost = [&] { ++losses; }}};
  table.apply_and_fail_next(Errc::outcome_unknown);
  table.fail_next(Errc::overloaded);
  table.advance_time(2400ms);  // the third renewal succeeds at this moment
  for (int i = 0; i < 1000; ++i)
    table.fail_next(Errc::not_applied);
  table.advance_time(7999ms);
  CHECK(lock.is_held());
  table.advance_time(1ms);
  CHECK(losses == 1);
  CHECK_FALSE(lock.is_held());
  CHECK(table.size() == 1);
}

TEST_CASE("a paused holder sees at once that its lock is lost") {
  testing::ManualScheduler scheduler;
  testing::FakeTable table{scheduler};
  const Lock lock{table, "lock"};
  scheduler.pause();
  scheduler.run_for(9s);
  CHECK_FALSE(lock.is_held());
  scheduler.resume();
  scheduler.run_for(1s);
  CHECK_FALSE(lock.is_held());
}

TEST_CASE("a lock is acquired after a write with an unknown outcome, whether or not that was applied") {
  testing::FakeTable table;
  SUBCASE("applied") { table.apply_and_fail_next(Errc::outcome_unknown); }
  SUBCASE("not applied") { table.fail_next(Errc::outcome_unknown); }
  const Lock lock{table, "lock"};
  CHECK(lock.is_held());
  CHECK(lock.token() == version_of(table.get("lock")));
}

TEST_CASE("a lock waits for the other holder, for as long as it is told") {
  testing::ManualScheduler scheduler;
  testing::FakeTable table{scheduler};
  Lock first{table, "lock"};
  CHECK_THROWS_WITH(static_cast<void>(Lock{table, "lock", {.wait = 25s}}),
                    doctest::Contains("another holder has the lock \"lock\""));
  CHECK(scheduler.now() == Instant{25s});
  const auto timer = scheduler.call_later(1min, [&] { table.get("lock", [&](auto, auto) { first.release(); }); });
  const Lock second{table, "lock"};
  CHECK(scheduler.now() == Instant{85s});
  CHECK_FALSE(first.is_held());
}

TEST_CASE("an entry without a TTL is not taken for a held lock") {
  testing::ManualScheduler scheduler;
  testing::FakeTable table{scheduler};
  table.put("data", "value");
  CHECK_THROWS_WITH(static_cast<void>(Lock::try_acquire(table, "data")), doctest::Contains("is not a lock"));
  table.put("data", "holder", {.ttl = 1h});
  const auto attempt = Lock::try_acquire(table, "data");
  CHECK_FALSE(attempt);
  const auto timer = scheduler.call_later(1s, [&] { table.put("data", "value", {}, [](auto, auto) {}); });
  CHECK_THROWS_WITH(static_cast<void>(Lock{table, "data", {.wait = 1min}}), doctest::Contains("is not a lock"));
  CHECK(table.get("data").value_or(Entry{}).value == "value");
}

TEST_CASE("a lock can be moved, and released by its own handler") {
  testing::FakeTable table;
  std::optional<Lock> lock;
  lock = Lock::try_acquire(table, "first");
  lock = Lock(table, "second", {.on_lost = [&] { lock->release(); }});
  CHECK_FALSE(table.get("first"));
  table.erase("second");
  table.advance_time(1min);
  CHECK(table.size() == 0);
}

TEST_CASE("a lock throws for errors of the table and for an impossible TTL") {
  testing::FakeTable table;
  CHECK_THROWS_AS(static_cast<void>(Lock{table, "lock", {.ttl = 0s}}), std::invalid_argument);
  table.fail_next(Errc::access_denied);
  CHECK_THROWS_AS(static_cast<void>(Lock::try_acquire(table, "lock")), std::system_error);
}

}  // namespace
}  // namespace dht::locks
