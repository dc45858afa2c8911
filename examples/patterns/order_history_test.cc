#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "order_history.h"

#include <cstdint>
#include <iterator>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>

namespace {

/// The order N has the time N seconds.
void add_orders(const OrderHistory& history, std::int64_t count) {
  for (std::int64_t number = 1; number <= count; ++number)
    history.add(std::to_string(number), number * 1000, "tea");
}

TEST_CASE("a customer's orders come newest first, page by page") {
  dht::testing::FakeTable table;
  const OrderHistory anna{table, "anna"};
  add_orders(anna, 1000);
  OrderHistory(table, "ben").add("1001", 2'000'000, "coffee");

  CHECK(anna.size() == 1000);
  CHECK(anna.newest(2) == std::vector<Order>{{"1000", 1'000'000, "tea"}, {"999", 999'000, "tea"}});
  const std::vector<Order> second_page = anna.page_between(101'000, 130'000, 1);
  REQUIRE(second_page.size() == 10);
  CHECK((second_page.front().id == "110" && second_page.back().id == "101"));
}

TEST_CASE("racing cleaners erase each order once, with its record") {
  dht::testing::Cluster cluster{{.nodes = 3}};
  add_orders({cluster.table(0), "anna"}, 30);
  std::size_t erased = 0;
  const auto clean_at = [&](std::size_t node) {
    const std::size_t count = OrderHistory(cluster.table(node), "anna").erase_oldest(20);
    erased += count;
  };
  cluster.race({[&] { clean_at(1); }, [&] { clean_at(2); }});

  CHECK(erased == 30);
  CHECK(std::ranges::distance(cluster.table(0).entries("{anna}")) == 0);
}

}  // namespace
