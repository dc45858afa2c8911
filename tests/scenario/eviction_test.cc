// Clusters that evict: puts go on at the limit of memory, and entries that are read stay.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"

namespace {

using namespace std::chrono_literals;
using dht::Errc;
using dht::NodeOptions;
using dht::WhenFull;
using dht::testing::Cluster;
using dht::testing::NewProcess;

constexpr std::uint64_t kEvictionLimit = 500'000;
constexpr std::size_t kEvictedValueBytes = 1000;

NodeOptions evicting(std::uint64_t max_memory_bytes) {
  return {.partitions = 64,
          .replicas = 2,
          .when_full = WhenFull::evict,
          .max_value_bytes = 2000,
          .max_memory_bytes = max_memory_bytes};
}

/// A cluster of evicting nodes into which new keys are put without end, while some keys are read.
class Cache {
 public:
  /// One node for each limit.
  explicit Cache(const std::vector<std::uint64_t>& limits, dht::Duration storage_delay = {}, std::uint64_t seed = 1)
      : cluster({.nodes = 1,
                 .seed = seed,
                 .node = evicting(limits.front()),
                 .storage_delay = storage_delay,
                 .on_new_process = [this](const NewProcess& process) {
                   storages_.resize(std::max(storages_.size(), process.node + 1));
                   storages_[process.node] = process.parts.storage.get();
                   return std::shared_ptr<void>();
                 }}) {
    for (std::size_t node = 1; node < limits.size(); ++node) {
      cluster.add_node(evicting(limits[node]));
      REQUIRE_FALSE(cluster.join_and_wait(node, 0));
    }
    REQUIRE(cluster.run_until([&] { return cluster.node(0).status().under_replicated == 0; }, 100s));
  }

  std::uint64_t memory(std::size_t node) const { return storages_[node]->memory_bytes(); }

  std::error_code put(const std::string& key) {
    std::error_code error;
    cluster.table(puts_ % cluster.size()).put(key, std::string(kEvictedValueBytes, 'v'), error);
    return error;
  }

  bool has(const std::string& key) { return scenario::read(cluster, 0, key) != "nothing"; }

  /// Puts `count` new keys, one in each `interval`. Meanwhile reads each key of `in_use` once for every 100 puts.
  void flood(std::size_t count, dht::Duration interval, const std::vector<std::string>& in_use) {
    for (std::size_t i = 0; i < count; ++i) {
      REQUIRE_FALSE(put(new_key(puts_++)));
      for (std::size_t read = i % 100; read < in_use.size(); read += 100)
        has(in_use[read]);
      for (std::size_t node = 0; node < cluster.size(); ++node)
        most_memory_ = std::max(most_memory_, memory(node));
      cluster.run_for(interval);
    }
  }

  static std::string new_key(std::size_t number) { return "new" + std::to_string(number); }
  std::size_t puts() const { return puts_; }
  std::uint64_t most_memory() const { return most_memory_; }
  std::size_t count_present(const std::vector<std::string>& keys) {
    return static_cast<std::size_t>(
        std::count_if(keys.begin(), keys.end(), [this](const auto& key) { return has(key); }));
  }

 private:
  std::vector<dht::Storage*> storages_{};
  std::size_t puts_ = 0;
  std::uint64_t most_memory_ = 0;

 public:
  Cluster cluster;  ///< the last member: its nodes call `on_new_process` while it is made
};

std::vector<std::string> put_all(Cache& cache, const std::string& prefix, int count) {
  std::vector<std::string> keys;
  for (int i = 0; i < count; ++i) {
    keys.push_back(prefix + std::to_string(i));
    REQUIRE_FALSE(cache.put(keys.back()));
  }
  return keys;
}

}  // namespace

TEST_CASE("puts without end are all taken, what is read stays, and the memory stays in use") {
  Cache cache({kEvictionLimit, kEvictionLimit, kEvictionLimit});
  const std::vector<std::string> in_use = put_all(cache, "used", 100);
  SUBCASE("slowly") { cache.flood(4000, 10ms, in_use); }
  SUBCASE("as fast as they are answered") { cache.flood(4000, 0ms, in_use); }
  CHECK(cache.count_present(in_use) >= 95);
  CHECK(cache.most_memory() <= kEvictionLimit);
  for (std::size_t node = 0; node < 3; ++node)
    CHECK(cache.memory(node) > kEvictionLimit * 3 / 4);
}

TEST_CASE("a client that waits for each answer is never refused, reads what it wrote, and finds the cache full") {
  for (const std::size_t nodes : {1U, 3U}) {
    Cache cache(std::vector<std::uint64_t>(nodes, kEvictionLimit));
    for (std::size_t i = 0; i < 6000; ++i) {
      REQUIRE_FALSE(cache.put(Cache::new_key(i)));
      REQUIRE(cache.has(Cache::new_key(i)));
      for (std::size_t node = 0; node < nodes; ++node)
        REQUIRE(cache.memory(node) <= kEvictionLimit);
    }
    cache.cluster.run_for(5s);
    std::uint64_t sum = 0;
    for (std::size_t node = 0; node < nodes; ++node)
      sum += cache.memory(node);
    CHECK(sum > nodes * kEvictionLimit * 8 / 10);
  }
}

TEST_CASE("new keys of any hash tag find room in a cache that one idle tag has filled") {
  for (const char* tag : {"{b}", "{c}", "{d}", "{e}", "{f}"}) {
    Cache cache({kEvictionLimit, kEvictionLimit, kEvictionLimit});
    put_all(cache, "{a}", 600);
    cache.cluster.run_for(3s);
    std::vector<std::string> newest;
    for (int i = 0; i < 400; ++i) {
      REQUIRE_FALSE(cache.put(tag + std::to_string(i)));
      REQUIRE(cache.has(tag + std::to_string(i)));
      if (i >= 350) newest.push_back(tag + std::to_string(i));
      cache.cluster.run_for(50ms);
    }
    CHECK(cache.count_present(newest) == newest.size());
  }
}

TEST_CASE("keys that are only rewritten stay") {
  Cache cache({kEvictionLimit, kEvictionLimit, kEvictionLimit});
  const std::vector<std::string> rewritten = put_all(cache, "used", 100);
  for (int round = 0; round < 30; ++round) {
    put_all(cache, "used", 100);
    cache.flood(100, 1ms, {});
  }
  CHECK(cache.count_present(rewritten) == 100);
}

TEST_CASE("one partition may hold nothing but entries in use: then the others give room") {
  Cache cache({kEvictionLimit, kEvictionLimit, kEvictionLimit});
  const std::vector<std::string> in_use = put_all(cache, "{tag}", 200);
  cache.flood(3000, 10ms, in_use);
  CHECK(cache.count_present(in_use) >= 190);
}

TEST_CASE("a full backup makes the primaries of its copies evict, and all its entries have the same chance to stay") {
  Cache cache({0, kEvictionLimit});
  cache.flood(3000, 10ms, {});
  CHECK(cache.most_memory() <= kEvictionLimit);
  CHECK(cache.memory(1) > kEvictionLimit * 3 / 4);
  const dht::NodeStatus status = cache.cluster.node(0).status();
  REQUIRE(status.members.size() == 2);
  const std::uint64_t fewer = std::min(status.statistics.entries, status.entries_elsewhere);
  const std::uint64_t more = std::max(status.statistics.entries, status.entries_elsewhere);
  CHECK(fewer * 2 > more);
}

TEST_CASE("storages that answer late evict, too") {
  constexpr std::uint64_t kSeeds = 5;  // eviction samples at random
  std::size_t present = 0;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Cache cache({kEvictionLimit, kEvictionLimit, kEvictionLimit}, 1ms, seed);
    const std::vector<std::string> in_use = put_all(cache, "used", 50);
    cache.flood(2000, 10ms, in_use);
    present += cache.count_present(in_use);
    CHECK(cache.most_memory() <= kEvictionLimit);
  }
  CHECK(present >= 45 * kSeeds);
}

TEST_CASE("what was evicted does not come back when a backup takes over") {
  Cache cache({kEvictionLimit, kEvictionLimit, kEvictionLimit});
  cache.flood(1500, 10ms, {});
  std::vector<std::string> evicted;
  for (std::size_t i = 0; i < cache.puts(); ++i) {
    if (!cache.has(Cache::new_key(i))) evicted.push_back(Cache::new_key(i));
  }
  REQUIRE(evicted.size() > 500);
  cache.cluster.crash(2);
  REQUIRE(cache.cluster.run_until([&] { return cache.cluster.node(0).status().healthy == 64; }, 60s));
  CHECK(cache.count_present(evicted) == 0);
}

TEST_CASE("a node with a disk cannot ask for eviction") {
  CHECK_THROWS_AS(Cluster({.nodes = 1, .node = evicting(0), .durable = true}), std::invalid_argument);
}

TEST_CASE("what members do when they are full is a setting of the cluster") {
  Cluster cluster({.nodes = 1, .node = {.partitions = 64, .replicas = 2}});
  CHECK(cluster.node(0).map()->settings.when_full == WhenFull::refuse);
  const dht::Status refused = cluster.join_and_wait(cluster.add_node(evicting(kEvictionLimit)), 0);
  CHECK(refused.code == Errc::incompatible);
  CHECK_MESSAGE(refused.message.find("--when-full refuse") != std::string::npos, refused.message);
}

TEST_CASE("a new cluster has three copies, or two if it evicts") {
  NodeOptions cache = evicting(kEvictionLimit);
  cache.replicas.reset();
  CHECK(Cluster({.nodes = 1, .node = cache}).node(0).map()->replicas() == 2);
  CHECK(Cluster({.nodes = 1}).node(0).map()->replicas() == 3);
}
