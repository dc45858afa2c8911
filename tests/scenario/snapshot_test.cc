// Consistent exports: the cut through all partitions, and what it costs the clients.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/detail/node_hooks.h>
#include <dht/testing/cluster.h>
#include <dht/watch.h>

#include "coordination/snapshot_reader.h"
#include "support/cluster_checks.h"
#include "wire/message_type.h"

namespace scenario::snapshots {
namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;

constexpr int kRing = 10;

/// Writes 1, 2, 3... one after the other, each number to the key `ring/N` with N the number modulo kRing.
class RingWriter {
 public:
  explicit RingWriter(dht::Table& table) : table_(table) { write(); }

 private:
  void write() {
    table_.put("ring/" + std::to_string(next_ % kRing), std::to_string(next_),
               [this](std::error_code error, dht::WriteResult) {
                 if (error == dht::Errc::stopped) return;
                 next_ += error ? 0 : 1;
                 write();
               });
  }

  dht::Table& table_;
  int next_ = 1;
};

/// Returns the numbers of a snapshot of the ring.
std::map<std::string, int> snapshot_of_ring(Cluster& cluster, std::size_t node) {
  dht::client::SnapshotReader reader{cluster.table(node), {.prefix = "ring/"}, [&](dht::CutHandler handler) {
                                       dht::detail::NodeHooks::find_cut(cluster.node(node), std::move(handler));
                                     }};
  std::map<std::string, int> numbers;
  for (bool is_last = false; !is_last;) {
    std::optional<dht::Status> outcome;
    reader.next([&](dht::Status status, const dht::client::SnapshotPage& page) {
      for (const dht::WatchEvent& event : page.events)
        numbers[event.key] = std::stoi(std::string(event.entry.value.view()));
      is_last = page.is_last;
      outcome = std::move(status);
    });
    cluster.run_until([&] { return outcome.has_value(); });
    REQUIRE_MESSAGE(!*outcome, outcome->message);
  }
  return numbers;
}

std::error_code error_of_cut(Cluster& cluster, std::size_t node) {
  std::optional<std::error_code> outcome;
  dht::detail::NodeHooks::find_cut(
      cluster.node(node), [&](std::error_code error, const std::vector<dht::ChangeStamp>&) { outcome = error; });
  cluster.run_until([&] { return outcome.has_value(); });
  return *outcome;
}

TEST_CASE("a snapshot has no later write of a client without its earlier ones") {
  std::optional<RingWriter> writer;
  // With three copies, nearly each write would wait for a slow link.
  Cluster cluster{{.nodes = 4, .node = {.partitions = 64, .replicas = 2}}};
  writer.emplace(cluster.add_client());
  cluster.run_for(1s);
  // The holds and releases reach the nodes at very different times.
  cluster.network().slow_one_way(cluster.address(0), cluster.address(1), 15ms);
  cluster.network().slow_one_way(cluster.address(0), cluster.address(2), 30ms);
  for (int round = 0; round < 20; ++round) {
    const std::map<std::string, int> numbers = snapshot_of_ring(cluster, 0);
    REQUIRE(numbers.size() == kRing);
    const auto [oldest, newest] = std::ranges::minmax_element(numbers, {}, &std::pair<const std::string, int>::second);
    CHECK(newest->second - oldest->second == kRing - 1);
  }
}

TEST_CASE("a cut fails if a hold has ended by itself before its release") {
  Cluster cluster;
  CHECK_FALSE(error_of_cut(cluster, 0));
  cluster.network().slow_one_way(cluster.address(0), cluster.address(1), 120ms);
  CHECK(error_of_cut(cluster, 0) == dht::Errc::not_applied);
  cluster.network().heal();
  cluster.run_for(1s);
  CHECK_FALSE(error_of_cut(cluster, 0));
}

TEST_CASE("over slow links the second cut succeeds") {
  Cluster cluster{{.network = {.latency_min = 50ms, .latency_max = 60ms}}};
  CHECK(error_of_cut(cluster, 0) == dht::Errc::not_applied);
  cluster.run_for(1s);
  CHECK_FALSE(error_of_cut(cluster, 0));
}

TEST_CASE("clients wait at most 100 ms for a cut whose release never comes") {
  Cluster cluster;
  fill(cluster, 0, "connected", 20);
  std::string key = "key";
  while (!is_primary(cluster, 1, key))
    key += "x";
  int rounds = 0;
  cluster.network().set_filter([&](const dht::Address&, const dht::Address& to, dht::Lane, dht::Frame frame) {
    const bool is_round = dht::wire::MessageType{frame.type} == dht::wire::MessageType::hold;
    if (is_round && to == cluster.address(1)) ++rounds;
    return true;
  });
  dht::detail::NodeHooks::find_cut(cluster.node(0), [](std::error_code, const std::vector<dht::ChangeStamp>&) {});
  REQUIRE(cluster.run_until([&] { return rounds == 2; }, 1s));  // the drain, and the hold
  cluster.network().set_filter({});
  cluster.pause(0);
  cluster.run_for(2ms);
  const dht::Instant before = cluster.scheduler(1).now();
  cluster.table(1).get(key);
  const dht::Duration waited = cluster.scheduler(1).now() - before;
  CHECK(waited > 50ms);
  CHECK(waited < 100ms);
}

}  // namespace
}  // namespace scenario::snapshots
