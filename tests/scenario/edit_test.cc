// Edits of hashes, sets and strings in a cluster.
#include <array>
#include <chrono>
#include <cstdint>
#include <set>
#include <string>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/testing/cluster.h>

#include "../unit/client/sorted_set_checks.h"
#include "support/cluster_checks.h"

namespace scenario::edits {
namespace {

using namespace std::chrono_literals;
using dht::Edit;
using dht::Errc;
using Step = dht::TransactionStep;
using dht::testing::Cluster;

dht::testing::ClusterOptions small_values() { return {.node = {.partitions = 16, .max_value_bytes = 100}}; }

/// A node that must forward the key.
std::size_t other_than_primary(Cluster& cluster, std::string_view key) { return is_primary(cluster, 1, key) ? 2 : 1; }

/// Clients that increment one field, each as fast as it can.
struct HotField {
  void run(dht::Table& table, std::size_t node) {
    const Step step = increment.on("page");
    table.transact({&step, 1}, {}, [this, &table, node](std::error_code error, const dht::TransactionResult& result) {
      if (error == Errc::outcome_unknown) ++unknown;
      if (!error) CHECK(sums.insert(std::stoll(*result.steps.at(0).value)).second);
      if (!error) ++done.at(node);
      if (sums.size() < goal && error != Errc::stopped) run(table, node);
    });
  }

  std::size_t goal = 0;
  Edit increment{Edit::Kind::add_to_field, {"visits", "1"}};
  std::set<std::int64_t> sums{};
  std::array<int, 3> done{};
  std::int64_t unknown = 0;
};

TEST_CASE("a forwarded edit gives its results, keeps the expiry, and changes nothing if it fails") {
  Cluster cluster{small_values()};
  dht::Table& table = cluster.table(other_than_primary(cluster, "{a}"));
  const Edit put{Edit::Kind::put_fields, {"name", "Anna"}};
  const dht::TransactionResult first =
      table.transact({put.on("{a}user", 60s), Step::put("{a}text", "x"), Edit(Edit::Kind::append, {"yz"}).on("{a}text"),
                      Step::read("{a}none")});
  CHECK(first.steps[0].value == dht::Value("1"));
  CHECK(first.steps[0].version == table.get("{a}user")->version);
  CHECK(first.steps[2].value == dht::Value("3"));
  CHECK(first.steps[2].version == table.get("{a}text")->version);

  cluster.run_for(10s);
  const dht::Hash user{table, "{a}user"};
  CHECK(user.increment("visits", 5) == 5);
  CHECK(user.fields() == std::map<std::string, std::string>{{"name", "Anna"}, {"visits", "5"}});
  CHECK((table.get("{a}user")->ttl > 49s && table.get("{a}user")->ttl < 51s));
  CHECK((user.get("name") == "Anna" && !user.get("absent")));
  const dht::Version version = table.get("{a}user")->version;
  CHECK_FALSE(user.erase("absent"));

  std::error_code error;
  std::array steps{Step::erase("{a}user"), put.on("{a}text")};
  CHECK(table.transact(steps, {}, error).failed_step == 1);
  CHECK(error == Errc::wrong_type);
  steps[0] = {.action = Step::Action::erase, .key = "{a}user", .skips = true, .returns = Step::Returns::string_before};
  CHECK(table.transact(std::span(steps).first(1)).steps[0].error == Errc::wrong_type);
  CHECK_THROWS_AS(user.put("long", std::string(101, 'x')), std::system_error);
  CHECK(table.get("{a}user")->version == version);

  CHECK((user.erase("name") && user.erase("visits")));
  CHECK_FALSE(table.get("{a}user").has_value());
  dht::testing::check_sorted_set({table, "{a}ranks"});
}

TEST_CASE("a hot field counts each acknowledged increment once, also through a crash") {
  HotField hot{.goal = 600};
  Cluster cluster{small_values()};
  const std::size_t primary = is_primary(cluster, 0, "page") ? 0 : is_primary(cluster, 1, "page") ? 1 : 2;
  for (std::size_t client = 0; client < 21; ++client)
    hot.run(cluster.table(client % 3), client % 3);
  REQUIRE(cluster.run_until([&] { return hot.sums.size() >= 300; }, 60s));
  CHECK(std::ranges::min(hot.done) >= 50);
  cluster.crash(primary);
  REQUIRE(cluster.run_until([&] { return hot.sums.size() >= hot.goal; }, 60s));
  cluster.run_for(10s);
  const std::int64_t sum = dht::Hash(cluster.table((primary + 1) % 3), "page").increment("visits", 0);
  CHECK(sum >= std::ssize(hot.sums));
  CHECK(sum <= std::ssize(hot.sums) + hot.unknown);
}

TEST_CASE("a full node refuses to add fields, but erases them") {
  Cluster cluster{{.nodes = 1, .node = {.partitions = 1, .max_value_bytes = 4096, .max_memory_bytes = 1 << 20}}};
  const dht::Hash hash{cluster.table(0), "hash"};
  hash.put("a", "1");
  hash.put("b", "2");
  std::error_code error;
  for (int i = 0; !error; ++i)
    cluster.table(0).put(std::to_string(i), std::string(1000, 'x'), error);
  REQUIRE(error == Errc::out_of_memory);
  CHECK_THROWS_AS(hash.put("c", std::string(2000, 'x')), std::system_error);
  CHECK(hash.erase("a"));
}

TEST_CASE("a client edits through its server") {
  Cluster cluster;
  const dht::Set tags{cluster.add_client(), "tags"};
  CHECK((tags.add("red") && !tags.add("red") && tags.contains("red")));
  CHECK(dht::members_of(std::string(cluster.table(2).get("tags")->value)) == std::set<std::string>{"red"});
}

}  // namespace
}  // namespace scenario::edits
