// Rolling restarts, with the procedure that maintenance.md describes. No request fails: clients only see closed
// connections.
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include "support/durable_cluster.h"
#include "support/print.h"
#include "support/roaming_client.h"

namespace dht::integration {
namespace {

/// Seconds from SIGTERM until the next node may be stopped. A restart must not wait for `--return-patience`, 20 s.
constexpr double kLongestRestart = 15;

void await_safe_to_stop(const TestNode& node) {
  std::string answer;
  const bool is_safe = eventually(
      [&] {
        const Response response = node.new_client().get("/dht/safe-to-stop");
        answer = response.body;
        return response.status == 200;
      },
      kComebackPatience);
  REQUIRE_MESSAGE(is_safe, node.name(), " is not safe to stop: ", answer);
}

/// Restarts a node that is safe to stop, and waits until the next one is safe to stop.
void restart_one(TestNode& node, const TestNode& next) {
  const auto start = SteadyClock::now();
  REQUIRE(node.terminate(kComebackPatience) == 0);
  const double stopped = seconds_since(start);
  node.restart();
  REQUIRE(eventually([&] { return node.is_ready(); }));
  const double ready = seconds_since(start);
  await_safe_to_stop(next);
  const double safe = seconds_since(start);
  fmt::print("{} stopped after {:.2f} s, ready after {:.2f} s, the next one safe to stop after {:.2f} s\n", node.name(),
             stopped, ready, safe);
  if (timed_build()) CHECK(safe < kLongestRestart);
}

/// For each node a client that uses all other nodes. A client of the node that stops could wait for a second, until its
/// system tries to connect again.
std::deque<RoamingClient> start_clients(const DurableCluster& cluster) {
  std::deque<RoamingClient> clients;
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    std::vector<Endpoint> others = cluster.endpoints();
    others.erase(others.begin() + static_cast<std::ptrdiff_t>(i));
    clients.emplace_back(static_cast<int>(i), std::move(others));
  }
  return clients;
}

void restart_all_under_load(std::size_t nodes) {
  DurableCluster cluster({.nodes = nodes});
  const std::vector<std::string> ids = cluster.ids();
  std::deque<RoamingClient> clients = start_clients(cluster);
  await_safe_to_stop(cluster[0]);
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    CAPTURE(i);
    for (RoamingClient& client : clients) {
      const auto enough = client.operations() + 100;
      CHECK(eventually([&] { return client.operations() >= enough || client.has_stopped(); }));
      if (client.has_stopped()) FAIL(client.stop());
    }
    const std::uint64_t before = clients[i].operations();
    restart_one(cluster[i], cluster[(i + 1) % cluster.size()]);
    CHECK(clients[i].operations() > before);
  }
  Entries expected;
  std::uint64_t operations = 0;
  std::uint64_t moved_on = 0;
  for (RoamingClient& client : clients) {
    CHECK(client.stop() == "");
    expected.insert(client.expected().begin(), client.expected().end());
    operations += client.operations();
    moved_on += client.moved_on();
  }
  fmt::print("{} requests, {} times another node was asked\n", operations, moved_on);
  cluster.await_whole();
  CHECK(cluster.ids() == ids);
  CHECK(cluster[0].view().members.size() == cluster.size());
  for (std::size_t i = 0; i < cluster.size(); ++i)
    CHECK(difference(cluster[i], expected) == "");
}

TEST_CASE("no request fails in a rolling restart of three nodes under load, and the members keep their ids") {
  restart_all_under_load(3);
}

TEST_CASE("no request fails in a rolling restart of five nodes under load, and the members keep their ids") {
  restart_all_under_load(5);
}

TEST_CASE("members that are all stopped at once are the same cluster with all entries after a restart") {
  DurableCluster cluster({.nodes = 3});
  const Entries entries = make_entries("key", 500);
  put_all(cluster[0], entries);
  for (TestNode& node : cluster.nodes()) {
    node.expect_end();
    node.process().signal(SIGTERM);
  }
  for (TestNode& node : cluster.nodes())
    CHECK(node.process().wait(kPatience) == 0);
  std::mt19937_64 random(1);
  cluster.restart_all(random);
  cluster.await_whole();
  for (std::size_t i = 0; i < cluster.size(); ++i)
    CHECK(difference(cluster[i], entries) == "");
}

}  // namespace
}  // namespace dht::integration
