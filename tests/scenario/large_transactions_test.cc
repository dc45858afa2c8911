// Transactions whose steps are small, but whose values are large.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/testing/fake_table.h>

#include "model/transaction_cost.h"
#include "support/accounts.h"

namespace scenario::transactions {
namespace {

constexpr std::size_t kPaddedBytes = 1'000'000;
constexpr std::size_t kMostPaddedValues = dht::base::kMaxTotalTouchedBytes / kPaddedBytes;

std::vector<std::string> keys_to_pad(std::size_t count) {
  std::vector<std::string> keys;
  keys.reserve(count);
  for (std::size_t i = 0; i < count; ++i)
    keys.push_back("padded" + std::to_string(i));
  return keys;
}

/// Gives each key a value of kPaddedBytes, as `SETRANGE` does.
std::error_code pad(dht::Table& table, const std::vector<std::string>& keys) {
  const std::string offset = std::to_string(kPaddedBytes - 1);
  const dht::Edit edit(dht::Edit::Kind::overwrite, {offset, "x"});
  Steps steps;
  for (const std::string& key : keys)
    steps.push_back(edit.on(key));
  std::error_code error;
  table.transact(steps, error);
  return error;
}

std::uint64_t count_entries(dht::Table& table) {
  std::uint64_t count = 0;
  dht::TableCursor from = 0;
  do {
    const dht::TablePage page = table.list(from, {.only_counts = true});
    count += page.count;
    from = page.next;
  } while (from != 0);
  return count;
}

void check_total_limit(dht::Table& table) {
  CHECK(pad(table, keys_to_pad(kMostPaddedValues + 1)) == Errc::too_large);
  CHECK(count_entries(table) == 0);
  CHECK_FALSE(pad(table, keys_to_pad(kMostPaddedValues)));
  CHECK(count_entries(table) == kMostPaddedValues);
  // The values that it reads count, too.
  CHECK(pad(table, keys_to_pad((kMostPaddedValues / 2) + 1)) == Errc::too_large);
}

TEST_CASE("a transaction that writes too much in all partitions together changes nothing") {
  SUBCASE("in a fake table") {
    dht::testing::FakeTable table;
    check_total_limit(table);
  }
  SUBCASE("on three nodes, none of which has too much") {
    Cluster cluster({.node = {.partitions = 256, .replicas = 1}});
    cluster.run_for(25s);
    check_total_limit(cluster.table(0));
  }
}

TEST_CASE("a node refuses a transaction before it has stored more than the limit, although no vote has arrived") {
  Cluster cluster(
      {.nodes = 2, .node = {.partitions = 256, .replicas = 1}, .network = {.latency_min = 10ms, .latency_max = 10ms}});
  cluster.run_for(25s);
  std::vector<std::string> keys = keys_to_pad(4 * kMostPaddedValues);
  std::erase_if(keys, [&](const std::string& key) { return !is_primary(cluster, 1, key); });
  REQUIRE(keys.size() > kMostPaddedValues * 3 / 2);
  int number = 0;
  while (!is_primary(cluster, 0, std::to_string(number)))
    ++number;
  keys.insert(keys.begin(), std::to_string(number));
  std::uint64_t most_bytes = 0;
  cluster.network().set_filter([&](const dht::Address&, const dht::Address&, dht::Lane, dht::Frame frame) {
    if (MessageType{frame.type} == MessageType::transact_reply)
      most_bytes = std::max(most_bytes, cluster.node(1).status().statistics.bytes);
    return true;
  });
  CHECK(pad(cluster.table(0), keys) == Errc::too_large);
  cluster.network().set_filter({});
  CHECK(most_bytes > dht::base::kMaxTotalTouchedBytes / 2);
  CHECK(most_bytes < dht::base::kMaxTotalTouchedBytes + kPaddedBytes);
}

struct LittleRequestMemory : Accounts {
  LittleRequestMemory() : Accounts(options()) {}

  static ClusterOptions options() {
    ClusterOptions little{.node = {.partitions = kPartitions, .replicas = 1}, .storage_delay = 1ms, .durable = true};
    little.node.max_request_bytes = kPaddedBytes * 3 / 2;
    return little;
  }
};

TEST_CASE_FIXTURE(LittleRequestMemory, "intents take request memory until they are applied") {
  const std::string elsewhere = key_where("elsewhere", [this](const std::string& key) {
    return is_primary(cluster, 1, key) && partition_of(key) != partition_of(b);
  });
  const std::vector<std::string> across{elsewhere, key_beside(b, "participant")};
  const std::vector<std::string> together{key_beside(b, "first"), key_beside(b, "second")};
  break_frames([](const dht::Address& /*from*/, MessageType type) {
    return type == MessageType::finish || type == MessageType::push;
  });
  REQUIRE_FALSE(pad(cluster.table(0), {a, b}));
  CHECK(pad(cluster.table(1), across) == Errc::overloaded);
  CHECK(pad(cluster.table(1), together) == Errc::overloaded);
  CHECK_FALSE(run(1, transfer(key_beside(elsewhere, "small"), key_beside(b, "small"))).error);
  heal();
  check_nothing_is_left();
  for (const std::string& key : {across[0], across[1], together[0], together[1]})
    CHECK_FALSE(cluster.table(0).get(key));
  CHECK_FALSE(pad(cluster.table(0), across));
  cluster.run_for(1s);
  CHECK_FALSE(pad(cluster.table(0), together));
}

TEST_CASE_FIXTURE(LittleRequestMemory, "the values of a transaction that waits for further reads take request memory") {
  const std::string other = key_where("other", [this](const std::string& key) {
    return is_primary(cluster, 0, key) && partition_of(key) != partition_of(a);
  });
  for (const std::string& key : {a, other})
    cluster.table(0).put(key, std::string(kPaddedBytes, 'x'));
  const auto read_beside = [this](const std::string& key) {
    const std::string next = key_beside(key, "next");
    return begin(0, {Step::read(key), Step::read(next)});
  };
  const PendingAnswer first = read_beside(a);
  const PendingAnswer second = read_beside(other);
  CHECK_FALSE(wait_for(first).error);
  CHECK(wait_for(second).error == Errc::overloaded);
  CHECK_FALSE(wait_for(read_beside(other)).error);
}

}  // namespace
}  // namespace scenario::transactions
