// The memory limit of a node: what is refused at the limit, and what goes on nevertheless.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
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
using dht::testing::Cluster;
using dht::testing::NewProcess;
using scenario::is_primary;

constexpr std::uint64_t kLimit = 200'000;
constexpr std::uint64_t kForClients = kLimit - kLimit / 10;
constexpr std::size_t kValueBytes = 1000;

/// Options of a node with this limit and values of up to 2000 bytes.
NodeOptions limited(std::uint64_t max_memory_bytes, std::uint32_t replicas = 1) {
  return {.partitions = 64, .replicas = replicas, .max_value_bytes = 2000, .max_memory_bytes = max_memory_bytes};
}

/// A cluster, with access to the storages of its nodes.
struct World {
  explicit World(std::size_t nodes, const NodeOptions& options)
      : cluster({.nodes = nodes, .node = options, .on_new_process = [this](const NewProcess& process) {
                   if (process.node >= storages.size()) storages.resize(process.node + 1);
                   storages[process.node] = process.parts.storage.get();
                   return std::shared_ptr<void>();
                 }}) {}

  std::uint64_t memory(std::size_t node) const { return storages[node]->memory_bytes(); }
  std::vector<std::uint64_t> memory_of_all() const {
    std::vector<std::uint64_t> bytes;
    for (std::size_t node = 0; node < storages.size(); ++node) {
      if (cluster.is_running(node)) bytes.push_back(memory(node));
    }
    return bytes;
  }

  std::vector<dht::Storage*> storages{};
  Cluster cluster;
};

std::error_code put(Cluster& cluster, std::size_t node, const std::string& key, const std::string& value) {
  std::error_code error;
  cluster.table(node).put(key, value, error);
  return error;
}

/// Puts a thousand keys and returns those that were taken. The others were refused because memory was full.
std::vector<std::string> fill_up(Cluster& cluster, std::size_t node) {
  std::vector<std::string> taken;
  for (int i = 0; i < 1000; ++i) {
    const std::string key = "key" + std::to_string(i);
    const std::error_code error = put(cluster, node, key, std::string(kValueBytes, 'v'));
    if (!error) taken.push_back(key);
    if (error) REQUIRE(error == Errc::out_of_memory);
    if (i % 50 == 0) cluster.run_for(300ms);  // time for heartbeats
  }
  REQUIRE(taken.size() < 1000);
  return taken;
}

void check_all_there(Cluster& cluster, std::size_t node, const std::vector<std::string>& keys) {
  const std::string value(kValueBytes, 'v');
  for (const std::string& key : keys)
    REQUIRE(scenario::read(cluster, node, key) == value);
}

/// A key that no test has put and that node `primary` is primary for.
std::string new_key_at(Cluster& cluster, std::size_t primary) {
  for (int i = 0;; ++i) {
    std::string key = "new" + std::to_string(i);
    if (is_primary(cluster, primary, key)) return key;
  }
}

/// Two members with two copies of everything; only the second one has a limit.
struct Pair : World {
  explicit Pair(NodeOptions options) : World(1, options) {
    options.max_memory_bytes = kLimit;
    cluster.add_node(options);
    REQUIRE_FALSE(cluster.join_and_wait(1, 0));
    REQUIRE(cluster.run_until([&] { return cluster.node(0).status().under_replicated == 0; }, 100s));
  }

  /// Puts one more key that the first node is primary for. The second node refuses puts of its own keys, but not these.
  std::error_code put_next() {
    std::string key;
    do {
      key = "key" + std::to_string(next++);
    } while (!is_primary(cluster, 0, key));
    const std::error_code error = put(cluster, 0, key, std::string(kValueBytes, 'v'));
    if (!error) taken.push_back(key);
    return error;
  }

  int next = 0;
  std::vector<std::string> taken{};
};

/// Puts 200 values of 1000 bytes at keys of `primary`, all at once. Returns the number of puts by result.
std::map<std::error_code, int> put_at_once(World& world, std::size_t through, dht::NodeId primary) {
  std::vector<std::string> keys;
  for (int i = 0; keys.size() < 200; ++i) {
    std::string key = "key" + std::to_string(i);
    if (is_primary(world.cluster, through, primary, key)) keys.push_back(std::move(key));
  }
  std::map<std::error_code, int> ends;
  std::size_t answers = 0;
  for (const std::string& key : keys) {
    world.cluster.table(through).put(key, std::string(kValueBytes, 'v'), [&](std::error_code error, dht::WriteResult) {
      ++ends[error];
      ++answers;
    });
  }
  REQUIRE(world.cluster.run_until([&] { return answers == keys.size(); }, 10s));
  return ends;
}

TEST_CASE("requests that wait for a failover are limited by their total size: the rest is refused at once") {
  NodeOptions options = limited(0, 2);
  options.max_request_bytes = 50'000;
  SUBCASE("at the node that the client asked") {
    World world(3, options);
    const std::size_t crashed = (scenario::leader_of(world.cluster, 0) + 1) % 3;
    const dht::NodeId primary = world.cluster.node(crashed).id();
    world.cluster.crash(crashed);
    const auto ends = put_at_once(world, (crashed + 1) % 3, primary);
    CHECK(ends.at(Errc::overloaded) >= 150);
    CHECK(ends.at({}) > 30);
  }
  SUBCASE("at a primary that has lost its lease") {
    World world(3, options);
    const std::size_t leader = scenario::leader_of(world.cluster, 0);
    const std::size_t primary = (leader + 1) % 3;
    world.cluster.network().cut(world.cluster.address(leader), world.cluster.address(primary));
    REQUIRE(world.cluster.run_until([&] { return !world.cluster.node(primary).is_ready(); }, 10s));
    const auto ends = put_at_once(world, (leader + 2) % 3, world.cluster.node(primary).id());
    CHECK(ends.at(Errc::overloaded) >= 150);
  }
}

TEST_CASE("with full memory a write passes if it does not grow its entry") {
  World world(3, limited(kLimit, 2));
  Cluster& cluster = world.cluster;
  const std::string holder(kValueBytes, 'h');
  cluster.table(0).put("lock", holder, {.ttl = 1h});
  fill_up(cluster, 0);
  REQUIRE(put(cluster, 0, "{lock}new", holder) == Errc::out_of_memory);
  for (std::size_t node = 0; node < 3; ++node) {
    dht::Table& table = cluster.table(node);
    table.put("lock", holder, {.precondition = dht::Precondition::equals(holder), .ttl = 2h});
    table.transact({dht::TransactionStep::put("lock", holder, {}, 3h)});
    CHECK(table.get("lock")->ttl > 2h);
    CHECK(put(cluster, node, "lock", holder + 'x') == Errc::out_of_memory);
    std::error_code error;
    table.put("lock", holder, {.precondition = dht::Precondition::absent()}, error);
    CHECK(error == Errc::precondition_failed);
  }
  CHECK(scenario::read(cluster, 1, "lock") == holder);
}

TEST_CASE("with a full disk at the primary or a backup only small renewals pass, and a flood takes no lock away") {
  struct FullDisk final : dht::Storage {
    std::unique_ptr<dht::PartitionStorage> open(const dht::StoredPartitionId& id,
                                                const dht::PartitionOptions& options) override {
      return below->open(id, options);
    }
    std::uint64_t memory_bytes() const noexcept override { return 0; }
    bool is_durable() const noexcept override { return true; }
    bool is_full() const noexcept override { return full; }
    std::uint64_t reserve_bytes() const noexcept override { return 400'000; }

    dht::NodeStorage below;
    bool full = false;
  };
  std::array<FullDisk, 2> disks;
  Cluster cluster{{.nodes = 2, .durable = true, .on_new_process = [&](const NewProcess& process) {
                     disks.at(process.node).below = std::exchange(process.parts.storage, &disks.at(process.node));
                     return std::shared_ptr<void>();
                   }}};
  const std::string lock = new_key_at(cluster, 0);
  const std::string large = '{' + lock + "}large";
  const auto renew = [&](const std::string& key, const std::string& value) {
    std::error_code error;
    cluster.table(1).put(key, value, {.ttl = 20s}, error);
    return error;
  };
  for (FullDisk& disk : disks) {
    REQUIRE_FALSE(renew(lock, "anna"));
    REQUIRE_FALSE(renew(large, std::string(2000, 'x')));
    disk.full = true;
    cluster.run_for(2s);
    CHECK(renew(large, std::string(2000, 'x')) == Errc::out_of_memory);
    std::error_code error;
    cluster.table(1).transact(std::array{dht::TransactionStep::expire(large, 1h)}, {}, error);
    CHECK(error == Errc::out_of_memory);
    CHECK(put(cluster, 1, lock, "anna") == Errc::out_of_memory);
    CHECK(renew(lock, "annabel") == Errc::out_of_memory);
    for (int refused = 0; refused < 300; ++refused) {  // these take nothing from the budget
      cluster.table(1).put(lock, "anna", {.ttl = dht::Ttl::keep()}, error);
      CHECK(error == Errc::out_of_memory);
      const std::array steps{dht::TransactionStep::expire(lock, 1h), dht::TransactionStep::expire(large, 1h)};
      cluster.table(1).transact(steps, {}, error);
    }
    int passed = 0;
    while (passed < 1000 && !renew(lock, "anna"))
      ++passed;
    CHECK(passed == 25'000 / (256 + 3 * lock.size() + 4));
    for (int round = 0; round < 5; ++round) {
      cluster.run_for(4s);
      CHECK_FALSE(renew(lock, "anna"));
    }
    CHECK(cluster.table(1).erase(lock).existed);
    disk.full = false;
    cluster.run_for(2s);
  }
}

}  // namespace

TEST_CASE("at the limit puts are refused through every node and change nothing; reads and erases go on") {
  World world(3, limited(kLimit));
  Cluster& cluster = world.cluster;
  const std::vector<std::string> taken = fill_up(cluster, 0);
  const std::vector<std::uint64_t> memory = world.memory_of_all();
  for (const std::uint64_t bytes : memory) {
    CHECK(bytes <= kForClients);
    CHECK(bytes > kForClients - 2 * kValueBytes);
  }
  for (std::size_t primary = 0; primary < 3; ++primary) {
    const std::string key = new_key_at(cluster, primary);
    for (std::size_t node = 0; node < 3; ++node) {
      CHECK(put(cluster, node, key, std::string(2000, 'x')) == Errc::out_of_memory);
      CHECK(scenario::read(cluster, node, key) == "nothing");
    }
  }
  CHECK(put(cluster, 0, taken.front(), std::string(2000, 'x')) == Errc::out_of_memory);
  CHECK(world.memory_of_all() == memory);
  check_all_there(cluster, 1, taken);

  for (const std::string& key : taken)
    REQUIRE(cluster.table(2).erase(key).existed);
  CHECK(world.memory_of_all() == std::vector<std::uint64_t>(3, 0));
  CHECK_FALSE(put(cluster, 0, taken.front(), "value"));
}

TEST_CASE("a put that has waited for a lease is still refused if memory is full") {
  World world(3, limited(kLimit));
  Cluster& cluster = world.cluster;
  fill_up(cluster, 0);
  const std::string key = new_key_at(cluster, 2);
  for (const std::size_t other : {std::size_t{0}, std::size_t{1}})
    cluster.network().cut(cluster.address(2), cluster.address(other));
  cluster.run_for(2s);
  REQUIRE_FALSE(cluster.node(2).is_ready());
  std::optional<std::error_code> answer;
  cluster.table(2).put(key, std::string(2000, 'x'),
                       [&](std::error_code error, const dht::WriteResult&) { answer = error; });
  cluster.run_for(100ms);
  REQUIRE_FALSE(answer);
  cluster.network().heal();
  REQUIRE(cluster.run_until([&] { return answer.has_value(); }, 10s));
  CHECK(*answer == Errc::out_of_memory);
  CHECK(scenario::read(cluster, 0, key) == "nothing");
}

TEST_CASE("every node has a limit of its own") {
  World world(1, limited(0));
  Cluster& cluster = world.cluster;
  REQUIRE(cluster.add_node(limited(kLimit)) == 1);
  REQUIRE_FALSE(cluster.join_and_wait(1, 0));
  fill_up(cluster, 0);
  CHECK(world.memory(0) > kLimit);
  CHECK(world.memory(1) <= kForClients);
  CHECK(put(cluster, 1, new_key_at(cluster, 1), std::string(2000, 'x')) == Errc::out_of_memory);
  CHECK_FALSE(put(cluster, 1, new_key_at(cluster, 0), std::string(2000, 'x')));
}

TEST_CASE("a primary without a limit refuses puts as long as the memory of its backup is full") {
  Pair world(limited(0, 2));
  Cluster& cluster = world.cluster;
  std::error_code error;
  while (!error) {
    error = world.put_next();
    REQUIRE(world.memory(1) < kLimit);
    cluster.run_for(20ms);
  }
  CHECK(error == Errc::out_of_memory);
  CHECK(world.memory(1) > kForClients);
  const std::vector<std::uint64_t> memory = world.memory_of_all();
  for (const std::size_t node : {std::size_t{0}, std::size_t{1}}) {
    const std::string key = new_key_at(cluster, 0);
    CHECK(put(cluster, node, key, "x") == Errc::out_of_memory);
    CHECK(scenario::read(cluster, node, key) == "nothing");
  }
  CHECK(world.memory_of_all() == memory);
  check_all_there(cluster, 1, world.taken);

  for (std::size_t i = 0; i < world.taken.size() / 2; ++i)
    REQUIRE(cluster.table(1).erase(world.taken[i]).existed);
  cluster.run_for(1s);
  CHECK_FALSE(put(cluster, 1, world.taken.front(), std::string(kValueBytes, 'v')));
}

TEST_CASE("a backup whose memory is full tells the leader at once, and only once") {
  NodeOptions options = limited(0, 2);
  options.lease = 60s;  // so that no regular heartbeat comes during the test
  Pair world(options);
  Cluster& cluster = world.cluster;
  REQUIRE(cluster.node(0).map()->leader == cluster.node(0).id());
  cluster.run_for(1s);  // until the reports that follow the join have been sent
  int calls = 0;
  cluster.network().set_filter([&](const dht::Address& from, const dht::Address&, dht::Lane lane, dht::Frame) {
    if (lane == dht::Lane::control && from == cluster.address(1)) ++calls;
    return true;
  });
  while (world.memory(1) <= kForClients) {
    REQUIRE(calls == 0);
    REQUIRE_FALSE(world.put_next());
  }
  cluster.run_for(20ms);
  CHECK(calls == 1);
  REQUIRE_FALSE(world.put_next());
  cluster.run_for(20ms);
  CHECK(calls == 1);
}

TEST_CASE("a node with entries can join members whose memory is full, and then there is room again") {
  World world(2, limited(kLimit));
  Cluster& cluster = world.cluster;
  std::vector<std::string> taken = fill_up(cluster, 0);
  const std::string refused = new_key_at(cluster, 1);
  REQUIRE(put(cluster, 0, refused, std::string(2000, 'x')) == Errc::out_of_memory);
  REQUIRE(cluster.add_node() == 2);
  for (int i = 0; i < 20; ++i) {
    taken.push_back("brought" + std::to_string(i));
    REQUIRE_FALSE(put(cluster, 2, taken.back(), std::string(kValueBytes, 'v')));
  }
  REQUIRE_FALSE(cluster.join_and_wait(2, 0));
  CHECK(cluster.node(2).status().serving.size() >= 64 / 3);
  check_all_there(cluster, 2, taken);
  CHECK(world.memory(2) > kForClients / 2);
  cluster.run_for(1s);
  CHECK_FALSE(put(cluster, 0, refused, std::string(2000, 'x')));
}

TEST_CASE("lost copies are replaced up to the limit even at members that refuse puts") {
  World world(3, limited(kLimit, 2));
  Cluster& cluster = world.cluster;
  REQUIRE(cluster.run_until([&] { return cluster.node(0).status().under_replicated == 0; }, 10s));
  const std::vector<std::string> taken = fill_up(cluster, 0);
  cluster.run_for(1s);
  const std::string refused = new_key_at(cluster, 0);
  REQUIRE(put(cluster, 0, refused, std::string(2000, 'x')) == Errc::out_of_memory);
  cluster.crash(2);
  cluster.run_for(10s);
  CHECK(cluster.node(0).status().under_replicated > 0);
  for (const std::size_t node : {0U, 1U}) {
    CHECK(world.memory(node) > (kForClients + kLimit) / 2);
    CHECK(world.memory(node) <= kLimit);
  }
  check_all_there(cluster, 0, taken);
  CHECK(put(cluster, 1, refused, "x") == Errc::out_of_memory);
}
