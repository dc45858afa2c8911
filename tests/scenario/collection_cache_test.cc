// A primary keeps a large collection decoded while it is read. No read may see an outdated one.
#include <chrono>
#include <optional>
#include <string>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/testing/cluster.h>

namespace scenario::collection_cache {
namespace {

using namespace std::chrono_literals;

struct OftenReadHash {
  OftenReadHash() {
    cluster.run_for(25s);
    for (int i = 0; i < 200; ++i)
      hash.put("field " + std::to_string(i), std::string(40, 'v'));
    hash.put("name", "old");
    check_reads("old");
    while (!cluster.node(primary).placement().owns_key("key"))
      ++primary;
  }
  void check_reads(const std::optional<std::string>& expected) const {
    for (int i = 0; i < 40; ++i)
      REQUIRE(hash.get("name") == expected);
  }

  dht::testing::Cluster cluster{{.node = {.partitions = 4, .replicas = 3}, .durable = true}};
  dht::Table& table = cluster.add_client();
  dht::Hash hash{table, "key"};
  std::size_t primary = 0;
};

TEST_CASE_FIXTURE(OftenReadHash, "a repeated read of a field needs no storage") {
  cluster.disk(primary).slow_down(100ms, dht::testing::DiskCalls::reads);
  const auto start = cluster.timeline().now();
  check_reads("old");
  CHECK(cluster.timeline().now() - start < 1s);
}

TEST_CASE_FIXTURE(OftenReadHash, "a decoded hash ends with each change of its key") {
  std::optional<std::string> expected;
  SUBCASE("an edit") { hash.put("name", expected.emplace("new")); }
  SUBCASE("an erase") { table.erase("key"); }
  SUBCASE("its expiry") {
    table.expire("key", 2s);
    check_reads("old");
    cluster.run_for(2s);
  }
  SUBCASE("an edit on another primary") {
    cluster.pause(primary);
    hash.put("name", expected.emplace("new"));
    cluster.resume(primary);
    cluster.run_for(15s);
  }
  check_reads(expected);
}

TEST_CASE_FIXTURE(OftenReadHash, "a decoded hash does not answer for another type") {
  CHECK_THROWS_AS(dht::Set(table, "key").contains("name"), std::system_error);
  CHECK_THROWS_AS(dht::SortedSet(table, "key").score("name"), std::system_error);
  check_reads("old");
}

}  // namespace
}  // namespace scenario::collection_cache
