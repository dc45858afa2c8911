#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "service_registry.h"

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>

namespace {

using namespace std::chrono_literals;
using Addresses = std::vector<std::string>;

TEST_CASE("an instance is listed while it renews its entry") {
  dht::testing::FakeTable table;
  const ServiceDirectory services{table};
  Registration first{table, "mail", "a:25", 10s};
  const Registration second{table, "mail", "b:25", 10s};
  {
    const Registration web{table, "web", "c:80"};
    CHECK(services.addresses("web") == Addresses{"c:80"});
  }
  CHECK(services.addresses("web").empty());
  CHECK(services.addresses("mail") == Addresses{"a:25", "b:25"});
  table.advance_time(6s);
  first.renew();
  table.advance_time(6s);
  CHECK(services.addresses("mail") == Addresses{"a:25"});
}

TEST_CASE("an instance that dies with its node leaves the list") {
  dht::testing::Cluster cluster{{.nodes = 3}};
  const Registration instance{cluster.table(0), "mail", "a:25", 10s};
  const ServiceDirectory services{cluster.table(1)};
  CHECK(services.addresses("mail") == Addresses{"a:25"});
  cluster.crash(0);
  cluster.run_for(15s);
  CHECK(services.addresses("mail").empty());
}

}  // namespace
