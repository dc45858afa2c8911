// What an operator sees while the home of a transaction is down.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "model/reserved_keys.h"
#include "node/member_queries.h"
#include "support/cluster_checks.h"
#include "support/durable_cluster.h"

namespace scenario::blocking_intent {
namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;

std::string key_with_primary(Cluster& cluster, std::size_t node) {
  int number = 0;
  while (primary_of(cluster, std::to_string(number)) != node)
    ++number;
  return std::to_string(number);
}

bool stores_intent(Cluster& cluster, std::size_t node) {
  return std::ranges::any_of(cluster.disk(node).entries(), [](const auto& partition) {
    return std::ranges::any_of(partition.second,
                               [](const auto& entry) { return dht::base::is_reserved_key(entry.first); });
  });
}

std::optional<dht::Warning> intent_warning(Cluster& cluster, std::size_t node) {
  const std::vector<dht::Warning> warnings = cluster.node(node).status().warnings;
  const auto found = std::ranges::find(warnings, dht::Warning::Kind::blocking_intent, &dht::Warning::kind);
  return found != warnings.end() ? std::optional(*found) : std::nullopt;
}

std::vector<dht::base::OldIntent> old_intents(Cluster& cluster, std::size_t node) {
  return dht::detail::NodeHooks::inspection(cluster.node(node)).old_intents();
}

TEST_CASE("every member names an old intent and its home, until the home returns") {
  constexpr std::size_t kParticipant = 1;
  constexpr std::size_t kHome = 2;
  dht::testing::ClusterOptions options = dht::testing::durable(4);
  options.node.replicas = 1;
  Cluster cluster{std::move(options)};
  cluster.run_for(10s);
  const std::chrono::milliseconds lease(cluster.node(0).map()->settings.lease_ms);
  const std::string home_key = key_with_primary(cluster, kHome);
  const std::string locked_key = key_with_primary(cluster, kParticipant);
  const std::vector steps{dht::TransactionStep::put(home_key, "v"), dht::TransactionStep::put(locked_key, "v")};
  cluster.node(0).transact(steps, {}, [](std::error_code, const dht::TransactionResult&) {});
  REQUIRE(cluster.run_until([&] { return stores_intent(cluster, kParticipant); }, 1s));
  cluster.crash(kHome);
  CHECK(old_intents(cluster, kParticipant).empty());

  cluster.run_for(lease);
  CHECK_FALSE(intent_warning(cluster, kParticipant));
  cluster.run_for(4 * lease);
  const dht::ClusterMapPtr map = cluster.node(0).map();
  for (const std::size_t node : {0U, 1U, 3U}) {
    CAPTURE(node);
    const dht::Warning warning = intent_warning(cluster, node).value_or(dht::Warning{});
    CHECK(warning.node == cluster.node(kParticipant).id());
    CHECK(warning.count == 1);
    CHECK(std::chrono::milliseconds(warning.duration_ms) >= 2 * lease);
    CHECK(map->partitions[warning.partition].primary == warning.node);
    CHECK(dht::describe(warning, *map).find("whose primary is \"node2\"") != std::string::npos);
  }
  const std::vector<dht::base::OldIntent> intents = old_intents(cluster, kParticipant);
  REQUIRE(intents.size() == 1);
  CHECK(intents[0].keys == std::vector{dht::base::key_fingerprint(locked_key)});
  CHECK(intents[0].home == intent_warning(cluster, kParticipant).value().home);
  CHECK(map->partitions[intents[0].partition].primary == cluster.node(kParticipant).id());

  cluster.restart(kHome);
  cluster.run_for(10 * lease);
  CHECK(old_intents(cluster, kParticipant).empty());
  for (std::size_t node = 0; node < cluster.size(); ++node)
    CHECK_FALSE(intent_warning(cluster, node));
}

}  // namespace
}  // namespace scenario::blocking_intent
