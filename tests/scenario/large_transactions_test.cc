// Transactions at their limits: with many steps, or with small steps on large values.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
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

/// Returns `count` steps on different keys in the partition of `key`.
Steps steps_beside(const std::string& key, std::size_t count, Step (*make)(std::string_view)) {
  Steps steps;
  steps.reserve(count);
  for (std::size_t i = 0; i < count; ++i)
    steps.push_back(make("{" + key + "}" + std::to_string(i)));
  return steps;
}
Step increment(std::string_view key) { return Step::add(key, 1); }
Step read_value(std::string_view key) { return Step::read(key); }

Steps joined(Steps first, const Steps& second) {
  first.append_range(second);
  return first;
}

std::size_t count_values(const Answer& answer, std::string_view value) {
  const auto has_value = [value](const dht::StepResult& step) { return step.value && step.value->view() == value; };
  return static_cast<std::size_t>(std::ranges::count_if(answer.result.steps, has_value));
}

/// Tries `count` steps in the partition of `b`: alone, at the home, and at a participant. They write, or only read.
void check_step_count(const Accounts& site, dht::Table& table, std::size_t count, std::error_code expected) {
  CAPTURE(count);
  for (const auto make : {increment, read_value}) {
    const Steps many = steps_beside(site.b, count, make);
    const Steps other{make(site.a)};
    for (const Steps& steps : {many, joined(many, other), joined(other, many)}) {
      std::error_code error;
      table.transact(steps, error);
      CHECK(error == expected);
    }
  }
}

TEST_CASE("the protocol version decides how many steps a partition takes") {
  bool keeps_protocol = false;
  SUBCASE("version 7") {}
  SUBCASE("version 6") { keeps_protocol = true; }
  Accounts site(ClusterOptions{.node = {.partitions = kPartitions, .replicas = 1, .keep_protocol = keeps_protocol}});
  const std::size_t limit = keeps_protocol ? 1024 : 8192;
  for (dht::Table* const table : {&site.cluster.table(0), &site.cluster.table(1), &site.cluster.add_client()}) {
    check_step_count(site, *table, limit, {});
    check_step_count(site, *table, limit + 1, Errc::too_large);
  }
  CHECK(count_values(site.run(2, steps_beside(site.b, limit, read_value)), "9") == limit);
  CHECK(read(site.cluster, 2, site.a) == "106");
}

TEST_CASE_FIXTURE(ThreeCopies, "the most steps of one partition survive a failover") {
  Steps steps = steps_beside(b, dht::kMaxPartitionSteps, increment);
  std::string balance = "101";
  SUBCASE("alone") { balance = "100"; }
  SUBCASE("at the home") { steps.push_back(increment(a)); }
  SUBCASE("in an intent") { steps.insert(steps.begin(), increment(a)); }
  break_frames(
      [](const dht::Address&, MessageType type) { return type == MessageType::finish || type == MessageType::push; });
  REQUIRE_FALSE(run(2, steps).error);
  cluster.crash(1);
  heal();
  CHECK(read(cluster, 2, a) == balance);
  const Answer all = wait_for(begin(2, steps_beside(b, dht::kMaxPartitionSteps, read_value), 20s));
  CHECK(count_values(all, "1") == dht::kMaxPartitionSteps);
  cluster.restart(1);
  check_nothing_is_left();
}

TEST_CASE("a transaction reads 64 MiB in one partition, even before the protocol version is raised") {
  Accounts site(ClusterOptions{.node = {.partitions = kPartitions, .replicas = 2, .keep_protocol = true}});
  const std::string value(dht::kDefaultMaxValueBytes, 'v');
  const std::size_t most = dht::kMaxTotalTransactionBytes / value.size();
  const Steps too_many = steps_beside(site.b, most + 1, read_value);
  for (const Step& step : too_many)
    site.cluster.table(1).put(step.key, value);
  for (const std::size_t node : {1U, 0U}) {
    CAPTURE(node);
    CHECK(count_values(site.run(node, steps_beside(site.b, most, read_value)), value) == most);
    CHECK(site.run(node, too_many).error == Errc::too_large);
  }
  const Steps reads = steps_beside(site.b, most - 1, read_value);
  for (const Step& other : {read_value(site.a), increment(site.a)})
    CHECK(count_values(site.run(2, joined({other}, reads)), value) == reads.size());
  // Steps that write in this partition return only kMaxTransactionBytes.
  CHECK(site.run(2, joined({increment(site.b)}, reads)).error == Errc::too_large);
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
