#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "shop.h"

#include <chrono>
#include <cstdint>
#include <string_view>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>

namespace {

using namespace std::chrono_literals;

int stock_of(dht::Table& table, std::string_view item) {
  return dht::TypedTable<int>(table, "stock:").get(item).value_or(0);
}

/// Wrong: another caller can come between the get and the put.
bool sell_unsafely(dht::Table& table, std::string_view /*order*/, std::string_view item) {
  const dht::TypedTable<int> stock{table, "stock:"};
  const int left = stock.get(item).value_or(0);
  if (left > 0) stock.put(item, left - 1);
  return left > 0;
}

/// Counts the seeds with which two buyers both get the last item.
int oversold_runs(auto sell_one) {
  int runs = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    dht::testing::Cluster cluster{{.nodes = 3, .seed = seed}};
    cluster.table(0).put("stock:tea", "1");
    bool has_anna = false;
    bool has_ben = false;
    cluster.race({[&] { has_anna = sell_one(cluster.table(1), "anna-1", "tea"); },
                  [&] { has_ben = sell_one(cluster.table(2), "ben-1", "tea"); }});
    CHECK((has_anna || has_ben));
    if (has_anna && has_ben) ++runs;
  }
  return runs;
}

TEST_CASE("only a transaction sells the last item once") {
  CHECK(oversold_runs(sell_unsafely) > 0);
  CHECK(oversold_runs(sell) == 0);
}

TEST_CASE("an order whose response was lost takes one item") {
  dht::testing::FakeTable table;
  table.put("stock:tea", "5");
  table.apply_and_fail_next_write(dht::Errc::outcome_unknown);
  CHECK_THROWS_AS(sell(table, "anna-1", "tea"), std::system_error);
  CHECK(sell(table, "anna-1", "tea"));
  CHECK(stock_of(table, "tea") == 4);
}

TEST_CASE("a refused order stays refused") {
  dht::testing::FakeTable table;
  CHECK_FALSE(sell(table, "anna-1", "tea"));
  table.put("stock:tea", "5");
  CHECK_FALSE(sell(table, "anna-1", "tea"));
  CHECK(sell(table, "anna-2", "tea"));
}

TEST_CASE("an order takes one item, even if its server crashes inside the call") {
  int unknown_outcomes = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    dht::testing::Cluster cluster{{.nodes = 3, .seed = seed}};
    cluster.table(0).put("stock:tea", "5");
    const auto buyer = [&] {
      try {
        sell(cluster.table(0), "anna-1", "tea");
      } catch (const std::system_error& error) {
        if (error.code() == dht::Errc::outcome_unknown) ++unknown_outcomes;
      }
    };
    const auto fault = [&] {
      cluster.run_for(seed * 500us);
      cluster.crash(0);
    };
    cluster.race({buyer, fault});
    CHECK(sell(cluster.table(1), "anna-1", "tea"));
    CHECK(stock_of(cluster.table(1), "tea") == 4);
  }
  CHECK(unknown_outcomes > 0);  // some crashes have hit the commit
}

}  // namespace
