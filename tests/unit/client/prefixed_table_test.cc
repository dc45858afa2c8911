// PrefixedTable on a FakeTable.
#include <chrono>
#include <string>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>

#include <dht/mirror.h>
#include <dht/prefixed_table.h>
#include <dht/testing/fake_table.h>
#include <dht/testing/manual_scheduler.h>

namespace dht::testing::prefixed_table_test {
namespace {

using namespace std::chrono_literals;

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
