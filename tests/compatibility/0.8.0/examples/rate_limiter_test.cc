#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "rate_limiter.h"

#include <cstddef>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>

namespace {

using namespace std::chrono_literals;

TEST_CASE("a client that has used up its limit waits for the next period") {
  dht::testing::FakeTable table;
  RateLimiter limiter{table, 2, 1min};
  CHECK(limiter.allows("anna"));
  table.advance_time(59s);
  CHECK(limiter.allows("anna"));
  CHECK_FALSE(limiter.allows("anna"));
  CHECK(limiter.allows("berta"));
  table.advance_time(1s);  // a minute after the first request
  CHECK(limiter.allows("anna"));
}

TEST_CASE("the limit holds over all servers together") {
  dht::testing::Cluster cluster{{.nodes = 3}};
  int allowed = 0;
  for (std::size_t request = 0; request < 30; ++request)
    allowed += RateLimiter{cluster.table(request % 3), 10, 1min}.allows("anna");
  CHECK(allowed == 10);
  cluster.run_for(1min);
  CHECK(RateLimiter{cluster.table(0), 10, 1min}.allows("anna"));
}

}  // namespace
