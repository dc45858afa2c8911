// Many watched prefixes share their polls, also through failovers, and none disturbs another.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/watcher.h"

namespace scenario::many_prefixes {
namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;
using Kind = dht::WatchEvent::Kind;
using Values = std::vector<std::string>;

std::string prefix_of(std::size_t number) { return "tenant/" + std::to_string(number) + "/"; }

std::deque<Watcher> watch(Cluster& cluster, std::size_t node, std::size_t prefixes) {
  std::deque<Watcher> watchers;
  for (std::size_t i = 0; i < prefixes; ++i)
    watchers.emplace_back(cluster.table(node), dht::WatchOptions{.prefix = prefix_of(i)});
  cluster.run_for(3s);
  REQUIRE(std::ranges::all_of(watchers, [](const Watcher& each) { return each.count(Kind::synced) == 1; }));
  return watchers;
}

/// The bytes that the nodes send each other for requests and replication.
std::size_t bytes_during(Cluster& cluster, const auto& act) {
  std::size_t bytes = 0;
  cluster.network().set_filter([&bytes](const auto&, const auto&, dht::Lane lane, dht::Frame frame) {
    bytes += lane == dht::Lane::control ? 0 : frame.payload.size();
    return true;
  });
  act();
  cluster.network().set_filter({});
  return bytes;
}

TEST_CASE("a thousand quiet prefixes cost the network no more than one, and one more costs little") {
  const auto costs_with = [](std::size_t prefixes) {
    Cluster cluster{{.node = {.partitions = 8}}};
    const std::deque<Watcher> watchers = watch(cluster, 0, prefixes);
    const std::size_t idle = bytes_during(cluster, [&] { cluster.run_for(60s); });
    const std::size_t writes = bytes_during(cluster, [&] {
      for (std::size_t i = 0; i < 100; ++i)
        cluster.table(1).put("tenant/" + std::to_string(i), "v");
    });
    const std::size_t next = bytes_during(cluster, [&] {
      const Watcher further{cluster.table(0), {.prefix = "further/"}};
      cluster.run_for(100ms);
      CHECK(further.count(Kind::synced) == 1);
    });
    return std::vector{idle, writes, next};
  };
  const std::vector<std::size_t> one = costs_with(1);
  const std::vector<std::size_t> thousand = costs_with(1000);
  for (std::size_t i = 0; i < one.size(); ++i)
    CHECK(thousand[i] < one[i] * 3 / 2);
}

TEST_CASE("each of many prefixes gets exactly its changes, while others come and go and a primary crashes") {
  Cluster cluster{{.nodes = 4, .node = {.partitions = 16}}};
  std::deque<Watcher> watchers = watch(cluster, 0, 200);
  const Watcher all{cluster.table(0), {.prefix = "tenant/"}};
  cluster.run_for(1s);
  Values written;
  for (std::size_t round = 0; round < 20; ++round) {
    if (round == 8) {
      cluster.crash(2);
      cluster.run_for(3s);
    }
    watchers.pop_back();
    const Watcher passing{cluster.table(round % 2), {.prefix = prefix_of(round) + "k"}};
    written.push_back(std::to_string(round));
    for (std::size_t i = 0; i < 20; ++i)
      cluster.table(1).put(prefix_of(i) + "key", written.back());
    cluster.run_for(1s);
    CHECK(passing.contents.at(prefix_of(round) + "key") == written.back());
  }
  for (std::size_t i = 0; i < watchers.size(); ++i) {
    CHECK(watchers[i].count(Kind::reset) == 0);
    CHECK(watchers[i].count(Kind::put) == (i < 20 ? written.size() : 0));
    if (i < 20) CHECK(watchers[i].history_of(prefix_of(i) + "key") == written);
  }
  CHECK(all.count(Kind::put) == 20 * written.size());
}

TEST_CASE("the empty prefix of a backup has a place when all others are taken") {
  std::uint32_t partitions = 4;
  std::size_t places = 384;
  std::size_t length = 896;
  SUBCASE("in a partition") {}
  SUBCASE("on the node") {
    partitions = 256;
    places = 256;
    length = 10;
  }
  Cluster cluster{{.nodes = 1, .node = {.partitions = partitions, .max_memory_bytes = 16 << 20}}};
  cluster.table(0).put("key", "value");
  std::deque<Watcher> watchers;
  for (std::size_t i = 0; i <= places; ++i)
    watchers.emplace_back(cluster.table(0),
                          dht::WatchOptions{.prefix = std::to_string(1000 + i).append(length - 4, 'p')});
  cluster.run_for(3s);
  CHECK(watchers.back().error == dht::Errc::overloaded);
  const Watcher backup{cluster.table(0), {}};
  cluster.run_for(1s);
  CHECK(backup.count(Kind::synced) == 1);
  CHECK((backup.contents == Contents{{"key", "value"}}));
}

TEST_CASE("a transaction is divided among the prefixes of its keys") {
  Cluster cluster;
  const Watcher left{cluster.table(0), {.prefix = "{t}/left"}};
  const Watcher right{cluster.table(0), {.prefix = "{t}/right"}};
  cluster.run_for(1s);
  using Step = dht::TransactionStep;
  cluster.table(1).transact(
      std::vector{Step::put("{t}/left", "1"), Step::put("{t}/right", "2"), Step::put("{t}/x", "")});
  cluster.run_for(1s);
  CHECK((left.contents == Contents{{"{t}/left", "1"}}));
  CHECK((right.contents == Contents{{"{t}/right", "2"}}));
}

TEST_CASE("a prefix that loses its history does not reset a quiet one that shares its polls") {
  Cluster cluster{{.node = {.partitions = 4, .watch_history_bytes = 100'000}}};
  const Watcher quiet{cluster.table(0), {.prefix = "{t}/quiet"}};
  const Watcher busy{cluster.table(0), {.prefix = "{t}/busy"}};
  cluster.run_for(1s);
  const std::size_t primary = primary_of(cluster, "{t}");
  for (int i = 0; i < 200; ++i)
    cluster.table(primary).put("{t}/busy", std::string(5000, 'v'), [](std::error_code, dht::WriteResult) {});
  cluster.table(primary).put("{t}/quiet", "1");
  cluster.run_for(5s);
  CHECK(busy.count(Kind::reset) != 0);
  CHECK(quiet.count(Kind::reset) == 0);
  CHECK(quiet.history_of("{t}/quiet") == Values{"1"});
}

}  // namespace
}  // namespace scenario::many_prefixes
