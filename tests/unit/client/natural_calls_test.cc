// Calls that a C++ programmer would guess.
#include <algorithm>
#include <chrono>
#include <deque>
#include <format>
#include <list>
#include <map>
#include <ranges>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include <asio/use_future.hpp>
#include <doctest/doctest.h>

#include <dht/async.h>
#include <dht/testing/fake_table.h>

namespace dht::natural_calls {
namespace {

using namespace std::chrono_literals;
using Step = TransactionStep;

TEST_CASE("a value that was read is a string, and an error code can be formatted") {
  testing::FakeTable table;
  table.put("name", "anna");
  const Value value = table.get("name").value().value;
  CHECK(std::format("{:>5}", value) == " anna");
  table.put(value, value);
  CHECK(table.get(value).value().value == "anna");
  CHECK(table.try_transact({Step::check(value, Precondition::equals(value)), Step::put("copy", value, 1h)}));
  CHECK(table.get("copy").value().ttl == 1h);
  CHECK_FALSE(table.try_transact({Step::check("name", Precondition::absent())}));
  CHECK(std::format("{}", Errc::conflict) == make_error_code(Errc::conflict).message());
}

TEST_CASE("the version of an absent key matches while it stays absent") {
  testing::FakeTable table;
  const Precondition unchanged = Precondition::matches(version_of(table.get("key")));
  CHECK(table.try_transact({Step::put("key", "1", unchanged)}));
  CHECK_FALSE(table.try_transact({Step::put("key", "2", unchanged)}));
}

TEST_CASE("keys and steps may be any range") {
  testing::FakeTable table;
  auto keys = std::views::iota(0, 4) | std::views::filter([](int i) { return i != 1; }) |
              std::views::transform([](int i) { return std::format("a key that needs memory {}", i); });
  auto puts = keys | std::views::transform([](const std::string& key) { return Step::put(key, "7"); });
  std::error_code error;
  CHECK(table.transact(puts).steps.size() == 3);
  CHECK(table.transact(puts, error).steps.size() == 3);
  CHECK(table.try_transact(std::deque{Step::erase("x")}));
  CHECK(async_transact(table, puts, asio::use_future).get().steps.size() == 3);
  CHECK(async_transact(table, {Step::erase("x")}, asio::use_future).get().steps.size() == 1);
  CHECK(async_try_transact(table, puts, asio::use_future).get());
  CHECK(table.multi_get(keys).at(2).value().value == "7");
  CHECK(table.multi_get(std::set<std::string>{"x"}, {.deadline = 1s}, error).size() == 1);
  CHECK(table.multi_get(std::list{"x", "y"}, error).size() == 2);
  CHECK(async_multi_get(table, keys, asio::use_future).get().size() == 3);
  CHECK(async_multi_get(table, {"x", "y"}, asio::use_future).get().size() == 2);
  CHECK(TypedTable<int>(table).multi_get(keys) == std::vector<std::optional<int>>{7, 7, 7});
}

TEST_CASE("entries fit the views of the standard") {
  testing::FakeTable table;
  const TypedTable<int> stock{table, "stock:"};
  stock.put("tea", 3);
  stock.put("milk", 0);
  using Keys = std::set<std::string>;
  CHECK((table.entries() | std::views::keys | std::ranges::to<Keys>()) == Keys{"stock:milk", "stock:tea"});
  CHECK(std::ranges::distance(table.entries() | std::views::values) == 2);
  CHECK(std::ranges::distance(table.entries() | std::views::take(1)) == 1);
  CHECK((stock.entries("t") | std::views::keys | std::ranges::to<Keys>()) == Keys{"tea"});
  CHECK(std::ranges::to<std::map<std::string, int>>(stock.entries()) ==
        std::map<std::string, int>{{"milk", 0}, {"tea", 3}});
}

TEST_CASE("a typed view reads several keys, and names the malformed one") {
  testing::FakeTable table;
  const TypedTable<int> stock{table, "stock:"};
  stock.put("tea", 3);
  table.put("stock:bad", "many");
  const std::vector<std::optional<int>> expected{3, std::nullopt};
  CHECK(stock.multi_get({"tea", "milk"}) == expected);
  CHECK(async_multi_get(stock, {"tea", "milk"}, asio::use_future).get() == expected);
  CHECK_THROWS_WITH(stock.multi_get({"tea", "bad"}), doctest::Contains("stock:bad"));
  std::error_code error;
  CHECK(stock.multi_get({"bad", "tea"}, error).empty());
  CHECK(error == Errc::corrupt);
}

TEST_CASE("the calls that try have forms with an error code") {
  testing::FakeTable table;
  std::error_code error = Errc::corrupt;
  CHECK_FALSE(table.try_transact({Step::erase("key", Precondition::present())}, error));
  CHECK_FALSE(error);
  table.fail_next(Errc::overloaded);
  CHECK_FALSE(table.try_transact({Step::erase("key")}, error));
  CHECK(error == Errc::overloaded);

  const auto held = Lock::try_acquire(table, "lock", error);
  CHECK((held && !error));
  const auto second = Lock::try_acquire(table, "lock", error);
  CHECK((!second && !error));
  const auto too_short = Lock::try_acquire(table, "other", {.ttl = 1ms}, error);
  CHECK((!too_short && error == Errc::invalid_argument));
}

TEST_CASE("a stop ends a wait for a change without an error") {
  testing::Timeline timeline;
  testing::ManualScheduler scheduler{timeline, 1};
  testing::FakeTable table{scheduler};
  std::stop_source source;
  const auto timer = scheduler.call_later(1s, [&source] { source.request_stop(); });
  CHECK_FALSE(table.wait_for_change("key", 0, 1h, source.get_token()));
  CHECK_FALSE(table.wait_for_change("key", 0, 1h, source.get_token()));
  CHECK(timeline.now().since_start == 1s);
}

TEST_CASE("an addition stays within its bounds") {
  testing::FakeTable table;
  CHECK_FALSE(table.try_transact({Step::add("stock", -1, {.min = 0})}));
  CHECK_FALSE(table.get("stock"));
  CHECK(table.increment("stock", 2, {.ttl = 1h, .max = 2}) == 2);
  std::error_code error;
  table.increment("stock", 1, {.max = 2}, error);
  CHECK(error == Errc::precondition_failed);
  CHECK(table.transact({Step::add("stock", -2, {.min = 0}, 1s)}).steps.at(0).value == Value("0"));
  CHECK(table.get("stock").value().ttl == 1h);
  table.increment("stock", 1, {.min = 5, .max = 4}, error);
  CHECK(error == Errc::invalid_argument);
  CHECK(Step::add("stock", 1, {}).action == Step::Action::add);
}

}  // namespace
}  // namespace dht::natural_calls
