// A Client's transactions and snapshots over several partitions.
#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

namespace scenario::client_transactions {
namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;
using Step = dht::TransactionStep;

/// Each node is the primary of one account. Node 0 is the home of a transfer.
struct ThreeAccounts {
  ThreeAccounts() {
    cluster.run_for(25s);
    for (int number = 0; keys.size() < 3; ++number) {
      std::string key = "account" + std::to_string(number);
      if (cluster.node(keys.size()).placement().owns_key(key)) keys.push_back(std::move(key));
    }
    // The client learns the routes, and connects to each node.
    for (int round = 0; round < 3; ++round) {
      for (const std::string& key : keys)
        client.put(key, "0");
    }
  }

  void transfer(dht::Table& table, dht::TransactionHandler handler) {
    const std::vector steps{Step::add(keys[0], -3), Step::add(keys[1], 1), Step::add(keys[2], 2)};
    table.transact(steps, {.deadline = 20s}, std::move(handler));
  }
  std::vector<int> balances() {
    std::vector<int> all;
    for (const std::optional<dht::Entry>& entry : client.multi_get(keys))
      all.push_back(std::stoi(entry.value().value));
    return all;
  }
  /// Begins a transfer, lets `fault` happen, and checks that the transfer is applied once and answered.
  void check_transfer_despite(const std::function<void()>& fault) {
    std::optional<std::error_code> answer;
    dht::TransactionResult result;
    transfer(client, [&](std::error_code error, dht::TransactionResult given) {
      answer = error;
      result = std::move(given);
    });
    fault();
    REQUIRE(cluster.run_until([&] { return answer.has_value(); }, 1min));
    REQUIRE(answer == std::error_code());
    CHECK(result.steps.at(0).value == "-3");
    CHECK(result.steps.at(2).value == "2");
    cluster.run_for(10s);
    CHECK(balances() == std::vector{-3, 1, 2});
  }

  Cluster cluster{
      {.node = {.partitions = 8, .replicas = 3}, .network = {.latency_min = 1ms, .latency_max = 1ms}, .durable = true}};
  dht::Table& client = cluster.add_client();
  std::vector<std::string> keys;
};

TEST_CASE("a client's transaction is applied once and answered, whenever its home or a participant crashes") {
  for (const std::size_t victim : {0U, 1U}) {
    for (std::chrono::microseconds delay = 500us; delay < 12ms; delay += 1ms) {
      CAPTURE(victim);
      CAPTURE(delay.count());
      ThreeAccounts accounts;
      accounts.check_transfer_despite([&] {
        accounts.cluster.run_for(delay);
        accounts.cluster.crash(victim, dht::testing::MemoryNetwork::Crash::machine);
      });
    }
  }
}

TEST_CASE_FIXTURE(ThreeAccounts, "a client learns from the next home that its transaction has committed") {
  check_transfer_despite([&] {
    cluster.network().cut_one_way(cluster.address(0), {"client0", 9876});
    REQUIRE(cluster.run_until([&] { return cluster.node(0).metrics().transactions.commits == 1; }, 1s));
    cluster.run_for(20ms);
    cluster.crash(0);
  });
  CHECK(cluster.node(1).metrics().transactions.commits + cluster.node(2).metrics().transactions.commits == 0);
}

TEST_CASE_FIXTURE(ThreeAccounts, "a client's multi_get never shows half a transfer") {
  dht::Table& writer = cluster.add_client();
  constexpr int kTransfers = 30;
  int transfers = 0;
  std::function<void()> go_on = [&] {
    transfer(writer, [&](std::error_code error, const dht::TransactionResult&) {
      CHECK_FALSE(error);
      if (++transfers < kTransfers) go_on();
    });
  };
  go_on();
  while (transfers < kTransfers) {
    const int acknowledged = transfers;
    const std::vector<int> read = balances();
    CHECK(read == std::vector{-3 * read[1], read[1], 2 * read[1]});
    CHECK(read[1] >= acknowledged);
  }
}

}  // namespace
}  // namespace scenario::client_transactions
