#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "live_config.h"

#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>

namespace {

using namespace std::chrono_literals;

TEST_CASE("a setting follows the table, and falls back if it is missing or no number") {
  dht::testing::FakeTable table;
  table.put("config/workers", "2");
  std::vector<std::int64_t> sizes;
  LiveConfig config{table};
  config.when_changed([&](std::string_view name) { sizes.push_back(config.number(name, 4)); });
  table.put("config/workers", "8");
  table.put("config/workers", "8x");
  table.erase("config/workers");
  CHECK(sizes == std::vector<std::int64_t>{2, 8, 4, 4});
}

TEST_CASE("the settings stay readable while a node crashes, and go on changing") {
  dht::testing::Cluster cluster{{.nodes = 3}};
  cluster.table(0).put("config/greeting", "hello");
  const LiveConfig config{cluster.add_client()};
  cluster.crash(0);
  CHECK(config.text("greeting", "") == "hello");
  cluster.run_for(5s);
  cluster.table(1).put("config/greeting", "welcome");
  cluster.run_for(1s);
  CHECK(config.text("greeting", "") == "welcome");
}

}  // namespace
