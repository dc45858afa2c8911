// Seeds from a program's service discovery.
#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/durable_cluster.h"

namespace dht::testing::discovery {
namespace {

using namespace std::chrono_literals;

/// Node 0 takes no part.
struct Registered {
  explicit Registered(bool is_durable = false) : cluster({.nodes = 1, .durable = is_durable}) {}

  void add(int count = 1) {
    for (int i = 0; i < count; ++i)
      registry.push_back(cluster.address(cluster.add_node(options)));
    cluster.run_for(15s);
  }
  std::vector<Address> look_up(const Address& name) const {
    if (is_down) throw std::runtime_error("the registry is down");
    return name.host == "registry" ? registry : std::vector{name};
  }

  std::vector<Address> registry;
  bool is_down = false;
  int logged_errors = 0;
  NodeOptions options{
      .join = "registry:1",
      .expect = 3,
      .partitions = 16,
      .log = [this](LogLevel,
                    std::string_view line) { logged_errors += line.starts_with("discover_seeds has failed") ? 1 : 0; },
      .discover_seeds = [this](const Address& name) { return look_up(name); }};
  Cluster cluster;
};

TEST_CASE_FIXTURE(Registered, "discovery: nodes bootstrap by the rules of expect, and all can be replaced") {
  add(2);
  registry.push_back(registry.front());
  add(0);
  CHECK_FALSE(cluster.node(1).has_cluster());
  add();
  put_all(cluster, 1, 50, "v");
  for (const std::size_t old : {1U, 2U, 3U}) {
    add();
    cluster.crash(old);
    std::erase(registry, cluster.address(old));
    add(0);
  }
  CHECK(found(cluster, 6, 50, "v") == 50);
}

TEST_CASE_FIXTURE(Registered, "discovery: an empty or failing registry removes no member") {
  add(3);
  registry.clear();
  add(0);
  SUBCASE("an exception") { is_down = true; }
  SUBCASE("an address without a port") { registry.push_back({"node1", 0}); }
  cluster.run_for(30s);
  CHECK(logged_errors == 3);
  CHECK(cluster.node(1).peers().size() == 3);
  CHECK(is_whole(cluster));
}

TEST_CASE("discovery: a durable node returns after all other members were replaced") {
  Registered site(true);
  Cluster& cluster = site.cluster;
  site.options.return_patience = 1s;
  site.add(3);
  cluster.crash(1);
  site.add(3);
  for (const std::size_t old : {2U, 3U}) {
    REQUIRE_FALSE(cluster.leave_and_wait(old));
    cluster.stop(old);
    std::erase(site.registry, cluster.address(old));
  }
  cluster.restart(1);
  cluster.run_for(15s);
  CHECK(cluster.node(1).is_ready());
  CHECK(cluster.node(1).peers().size() == 4);
}

TEST_CASE_FIXTURE(Registered, "discovery: a name can be left to DNS") {
  cluster.network().set_name({"in-dns", 1}, {cluster.address(0)});
  options.join = "in-dns:1";
  options.partitions.reset();
  add();
  CHECK(cluster.node(0).peers().size() == 2);
}

}  // namespace
}  // namespace dht::testing::discovery
