// PrefixedTable on a FakeTable.
#include <array>
#include <chrono>
#include <string>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>

#include <dht/mirror.h>
#include <dht/prefixed_table.h>
#include <dht/redis_database.h>
#include <dht/subscription.h>
#include <dht/testing/fake_table.h>
#include <dht/testing/manual_scheduler.h>

namespace dht::testing::prefixed_table_test {
namespace {

using namespace std::chrono_literals;

TEST_CASE("prefixed table: a copy has the same prefix, and a decorator of it wraps it") {
  FakeTable inner;
  PrefixedTable prefixed(inner, "p/");
  PrefixedTable copy(prefixed);
  TableDecorator table(copy);
  table.put("a", "v");
  CHECK(inner.get("p/a").has_value());
}

TEST_CASE("prefixed table: a transaction and a multi_get take any keys, also in a Redis database") {
  FakeTable inner;
  for (const std::string& prefix : {std::string("p/"), RedisDatabase(3).prefix()}) {
    PrefixedTable table(inner, prefix);
    table.transact({TransactionStep::put("a", "1"), TransactionStep::put("b", "2")});
    CHECK(inner.get(prefix + "b").value_or(Entry{}).value == "2");
    CHECK(table.multi_get({"a", "b"}) == std::vector{inner.get(prefix + "a"), inner.get(prefix + "b")});
  }
}

TEST_CASE("prefixed table: it passes on no hint with keys that lack the prefix") {
  struct Hinted final : TableDecorator {
    using TableDecorator::TableDecorator;
    void do_expect(std::span<const std::string_view> /*keys*/) override { ++hints; }
    int hints = 0;
  };
  FakeTable inner;
  Hinted hinted(inner);
  const std::array<std::string_view, 1> keys{"a"};
  PrefixedTable(hinted, "p/").expect(keys);
  CHECK(hinted.hints == 0);
}

TEST_CASE("prefixed table: tenants share no channel, even by a pattern or a prefix that looks like one") {
  FakeTable table;
  PrefixedTable anna{table, "anna/"};
  PrefixedTable any{table, "*/"};
  Subscription of_anna{anna, {.channels = {"orders"}}};
  Subscription of_any{any, {.patterns = {"*"}}};
  Subscription of_table{table, {.channels = {"anna/orders"}}};
  CHECK(anna.publish("orders", "bread") == 2);
  CHECK(of_anna.try_next() == ChannelMessage{"orders", "bread"});
  CHECK(of_table.try_next() == ChannelMessage{"anna/orders", "bread"});
  CHECK_FALSE(of_any.try_next().has_value());
  CHECK(any.publish("orders", "milk") == 1);
  CHECK(of_any.try_next() == ChannelMessage{"orders", "milk", "*"});
  of_anna = {};
  CHECK(anna.publish("orders", "late") == 1);
}

TEST_CASE("prefixed table: nested prefixes add up for channels, but that of a Redis database does not count") {
  FakeTable table;
  PrefixedTable database{table, RedisDatabase(3).prefix()};
  PrefixedTable tenant{table, RedisDatabase(3).prefix() + "t/"};
  PrefixedTable part{tenant, "p/"};
  Subscription outer{table, {.patterns = {"*"}}};
  Subscription inner{part, {.patterns = {"n*"}}};
  database.publish("news", "1");
  part.publish("news", "2");
  CHECK(outer.try_next() == ChannelMessage{"news", "1", "*"});
  CHECK(outer.try_next() == ChannelMessage{"t/p/news", "2", "*"});
  CHECK(inner.try_next() == ChannelMessage{"news", "2", "n*"});
}

TEST_CASE("prefixed table: each operation uses the key behind the prefix, and waits on virtual time") {
  ManualScheduler scheduler;
  FakeTable table{scheduler};
  PrefixedTable anna{table, "anna/"};
  table.put("cart", "outside");
  CHECK_FALSE(anna.get("cart"));
  anna.put("cart", "bread");
  CHECK(table.get("anna/cart") == anna.get("cart"));
  anna.transact({TransactionStep::add("{m}cash", -5), TransactionStep::add("{m}bank", 5)});
  CHECK(table.increment("anna/{m}bank") == 6);
  CHECK(anna.erase("cart").existed);
  CHECK_FALSE(anna.wait_for_change("cart", 0, 1h));
  CHECK(table.size() == 3);
}

TEST_CASE("prefixed table: listings and mirrors have only its keys, without the prefix") {
  FakeTable table;
  PrefixedTable anna{table, "anna/"};
  for (const char* key : {"anna/", "anna/a1", "anna/b1", "bert/a1"})
    table.put(key, "v");
  std::vector<std::string> keys;
  for (const auto& [key, entry] : anna.entries("a"))
    keys.push_back(key);
  CHECK(keys == std::vector<std::string>{"a1"});
  const Mirror mirror{anna, ""};
  table.put("anna/c1", "v");
  CHECK(mirror.size() == 3);
  CHECK(mirror.get("c1"));
}

TEST_CASE("prefixed table: an empty key is refused") {
  FakeTable table;
  std::error_code error;
  PrefixedTable(table, "anna/").put("", "v", error);
  CHECK(error == Errc::invalid_argument);
}

}  // namespace
}  // namespace dht::testing::prefixed_table_test
