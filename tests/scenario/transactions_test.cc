// Transactions over several partitions, with a fault at a chosen step. The simulator has the random cases.
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/detail/node_hooks.h>

#include "coordination/snapshot_reader.h"
#include "support/accounts.h"

namespace scenario::transactions {
namespace {

TEST_CASE_FIXTURE(ThreeCopies, "a transaction over three partitions gives its results in the order of its steps") {
  const Answer answer = run(2, {Step::add(b, 5), Step::put(a, "new", {}, 60s), Step::read(c), Step::add(b, 1)});
  REQUIRE_FALSE(answer.error);
  REQUIRE(answer.result.steps.size() == 4);
  CHECK(answer.result.steps[0].value == "105");
  CHECK(answer.result.steps[2].value == "100");
  CHECK(answer.result.steps[3].value == "106");
  const dht::Entry entry = cluster.table(1).get(a).value_or(dht::Entry{});
  CHECK(entry.value == "new");
  CHECK(entry.version == answer.result.steps[1].version);
  CHECK(entry.ttl > 59s);
  CHECK(metrics(1).commits == 1);
  check_nothing_is_left();
}

TEST_CASE_FIXTURE(ThreeCopies, "a failed step changes no partition") {
  Steps steps = {Step::add(a, 1), Step::add(b, 1), Step::add(c, 1)};
  for (std::size_t failing = 0; failing < steps.size(); ++failing) {
    steps[failing].condition = Precondition::absent();
    const Answer answer = run(1, steps);
    CHECK(answer.error == Errc::precondition_failed);
    CHECK(answer.result.failed_step == failing);
    steps[failing].condition = {};
  }
  for (const std::string& key : {a, b, c})
    CHECK(read(cluster, 0, key) == "100");
  check_nothing_is_left();
}

TEST_CASE("a transfer has one outcome, and its caller learns it, whenever its home or participant crashes") {
  for (const std::size_t victim : {0U, 1U}) {
    for (int frames = 0; frames < 20; ++frames) {
      INFO("node ", victim, " crashes after ", frames, " frames");
      Accounts accounts(3, frames % 2 == 0 ? 0us : 50us);
      Cluster& cluster = accounts.cluster;
      int seen = 0;
      cluster.network().set_filter([&](const dht::Address&, const dht::Address&, dht::Lane lane, dht::Frame) {
        seen += lane == dht::Lane::control ? 0 : 1;
        return true;
      });
      const PendingAnswer answer = accounts.begin(2, Accounts::transfer(accounts.a, accounts.b), 10s);
      cluster.run_until([&] { return seen >= frames; }, 100ms);
      cluster.crash(victim);
      CHECK_FALSE(accounts.wait_for(answer).error);
      CHECK(read(cluster, 2, accounts.a) == "99");
      CHECK(read(cluster, 2, accounts.b) == "101");
      cluster.restart(victim);
      accounts.check_nothing_is_left();
      cluster.network().set_filter({});
    }
  }
}

TEST_CASE_FIXTURE(ThreeCopies, "a decision that the backups lack is not applied") {
  break_frames([&](const dht::Address& from, MessageType type) {
    return from == cluster.address(0) && type == MessageType::stream_piece;
  });
  begin(0, transfer(a, b));
  cluster.run_for(200ms);
  REQUIRE(reserved_entries(0) > 2);
  cluster.crash(0);
  CHECK(read(cluster, 2, b) == "100");
  CHECK(read(cluster, 2, a) == "100");
}

TEST_CASE_FIXTURE(ThreeCopies, "an acknowledged transaction is completed after all nodes have crashed") {
  commit_without_apply();
  for (std::size_t node = 0; node < 3; ++node)
    cluster.crash(node);
  heal();
  for (std::size_t node = 0; node < 3; ++node)
    cluster.restart(node);
  REQUIRE(cluster.run_until([&] { return cluster.node(2).is_ready(); }, 30s));
  CHECK(read(cluster, 2, b) == "101");
  CHECK(read(cluster, 2, a) == "99");
  check_nothing_is_left();
}

TEST_CASE_FIXTURE(ThreeCopies, "nobody sees the old value of a key whose transaction is acknowledged") {
  for (int i = 0; i < 3; ++i) {
    read(cluster, 2, b);
    cluster.run_for(20ms);
  }
  REQUIRE(cluster.node(2).metrics().backup_reads > 0);
  const dht::Version before = cluster.table(1).get(b).value_or(dht::Entry{}).version;
  std::optional<std::error_code> waited;
  cluster.table(1).wait_for_change(b, before, 30ms, [&](std::error_code error, const auto&) { waited = error; });
  commit_without_apply();

  std::error_code error;
  SUBCASE("a read at a backup") { cluster.table(2).get(b, {.deadline = 50ms}, error); }
  SUBCASE("a read at the primary") { cluster.table(1).get(b, {.deadline = 50ms}, error); }
  SUBCASE("a write") { cluster.table(1).put(b, "lost", {.deadline = 50ms}, error); }
  SUBCASE("a listing") { cluster.table(1).list(0, {.only_own = true, .deadline = 50ms}, error); }
  SUBCASE("a count") { cluster.table(1).list(0, {.only_counts = true, .only_own = true, .deadline = 50ms}, error); }
  SUBCASE("a waiting read") {
    cluster.run_until([&] { return waited.has_value(); });
    error = waited.value_or(std::error_code());
  }
  CHECK(error == Errc::not_applied);
  CHECK(cluster.table(1).put(key_beside(b, "free"), "x").version != 0);
  heal();
  CHECK(read(cluster, 2, b) == "101");
}

TEST_CASE_FIXTURE(OneCopy, "a home that is down blocks only the keys of its transactions, and the status says so") {
  begin(0, {Step::add(a, 1), Step::add(b, 1), Step::read(c)});
  REQUIRE(cluster.run_until([&] { return reserved_entries(1) > 0 && reserved_entries(2) > 0; }, 1s));
  cluster.crash(0);
  cluster.run_for(5s);

  const dht::IntentStatus intent = cluster.node(1).status().oldest_intent.value_or(dht::IntentStatus{});
  CHECK(intent.partition == partition_of(b));
  CHECK(intent.home == partition_of(a));
  CHECK(intent.first_key == b);
  CHECK(intent.age > 4s);
  CHECK(cluster.node(1).status().statistics.entries == 1);
  CHECK(read(cluster, 1, c) == "100");
  std::error_code error;
  cluster.table(1).put(c, "skew", error);
  CHECK(error == Errc::not_applied);
  CHECK(metrics(2).waits == 1);

  cluster.restart(0);
  check_nothing_is_left();
  CHECK(read(cluster, 1, a) == read(cluster, 1, b));
}

TEST_CASE_FIXTURE(OneCopy, "a transaction does not lock a key while another of its partitions is down") {
  cluster.crash(2);
  REQUIRE(cluster.run_until([&] { return is_down(cluster, 0, 2); }, 10s));
  const PendingAnswer doomed = begin(0, {Step::add(a, 1), Step::add(b, 1), Step::add(c, 1)});
  cluster.run_for(10ms);
  CHECK(reserved_entries(1) == 0);
  CHECK_FALSE(wait_for(begin(0, transfer(a, b), 100ms)).error);
  CHECK(wait_for(doomed).error == Errc::not_applied);
}

TEST_CASE_FIXTURE(OneCopy, "a slow transaction gives way to a request that it blocks, and still commits") {
  cluster.network().slow_one_way(cluster.address(2), cluster.address(0), 600ms);
  const PendingAnswer slow = begin(0, {Step::add(a, 1), Step::add(b, 1), Step::add(c, 1)});
  cluster.run_for(10ms);
  CHECK(cluster.table(1).increment(b, 10) == 110);
  CHECK(metrics(0).wounds == 1);
  const Answer answer = wait_for(slow);
  REQUIRE_FALSE(answer.error);
  CHECK(answer.result.steps.at(1).value == "111");
  CHECK(read(cluster, 2, c) == "101");
}

TEST_CASE_FIXTURE(ThreeCopies, "transactions with opposite homes do not deadlock") {
  const PendingAnswer one = begin(0, transfer(a, b));
  const PendingAnswer other = begin(1, {Step::add(b, -10), Step::add(a, 10)});
  cluster.run_for(50ms);
  REQUIRE((one->has_value() && other->has_value()));
  CHECK(metrics(0).wounds + metrics(1).wounds == 1);
  CHECK(read(cluster, 2, a) == "109");
  CHECK(read(cluster, 2, b) == "91");
}

TEST_CASE_FIXTURE(ThreeCopies, "small transactions do not starve one that needs several of their keys") {
  Steps wide;
  SUBCASE("it has another home") { wide.push_back(Step::add(a, 1)); }
  SUBCASE("it has one partition") {}
  std::vector<std::string> keys;
  keys.reserve(16);
  std::vector<std::unique_ptr<Repeater>> small;
  for (int i = 0; i < 8; ++i) {
    const std::string& home = keys.emplace_back(key_of(2, "home" + std::to_string(i) + "/"));
    const std::string& shared = keys.emplace_back(key_beside(b, "shared" + std::to_string(i) + "/"));
    small.push_back(std::make_unique<Repeater>(cluster.table(2), std::vector<Steps>{transfer(home, shared)}));
    wide.push_back(Step::add(shared, 1));
  }
  cluster.run_for(20ms);
  CHECK_FALSE(wait_for(begin(0, wide, 100ms)).error);
}

TEST_CASE_FIXTURE(OneCopy, "an entry that a vote has read does not expire before the decision") {
  cluster.table(0).put(b, "lock", {.ttl = 50ms});
  cluster.network().slow_one_way(cluster.address(1), cluster.address(0), 200ms);
  const PendingAnswer answer = begin(0, {Step::add(a, 1), Step::read(b, Precondition::present())});
  cluster.run_for(150ms);
  CHECK(cluster.table(1).get(b));
  CHECK_FALSE(wait_for(answer).error);
  cluster.run_for(1s);
  CHECK(cluster.node(1).metrics().expired == 1);
}

TEST_CASE_FIXTURE(ThreeCopies, "clients never see the entries of a transaction") {
  REQUIRE_FALSE(run(0, transfer(a, b)).error);
  REQUIRE(reserved_entries(0) > 0);
  CHECK(listed_keys(cluster, 0) == std::vector{a});
  CHECK(cluster.table(0).list(0, {.only_counts = true, .only_own = true}).count == 1);
  std::error_code error;
  cluster.table(0).put(std::string(dht::base::kReservedKeyPrefix) + "ledger", "x", error);
  CHECK(error == Errc::invalid_argument);
}

TEST_CASE_FIXTURE(ThreeCopies, "an export under transfers has the right sum") {
  const Repeater one(cluster.table(0), {transfer(a, b)});
  const Repeater other(cluster.table(1), {transfer(b, c)});
  for (int round = 0; round < 10; ++round) {
    const auto find_cut = [&](dht::CutHandler handler) {
      dht::detail::NodeHooks::find_cut(cluster.node(2), std::move(handler));
    };
    dht::client::SnapshotReader reader{cluster.table(2), {}, find_cut};
    std::map<std::string, int> balances;
    for (bool is_last = false; !is_last;) {
      std::optional<dht::Status> outcome;
      reader.next([&](dht::Status status, const dht::client::SnapshotPage& page) {
        for (const dht::WatchEvent& event : page.events)
          balances[event.key] = std::stoi(std::string(event.entry.value.view()));
        is_last = page.is_last;
        outcome = std::move(status);
      });
      cluster.run_until([&] { return outcome.has_value(); });
      REQUIRE_FALSE(outcome.value_or(dht::Status{}));
    }
    CHECK(balances.size() == 3);
    CHECK(balances[a] + balances[b] + balances[c] == 300);
  }
  CHECK(one.commits() > 10);
}

TEST_CASE("a joining node brings whole transactions, and loses none") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    Cluster cluster({.seed = seed, .node = {.partitions = kPartitions}, .storage_delay = 200us});
    const std::size_t joiner = cluster.add_node();
    cluster.run_for(3s);
    Repeater transfers(cluster.table(joiner), {{Step::add("a", -1), Step::add("b", 1), Step::add("c", 1)}});
    cluster.run_for(10ms);
    REQUIRE_FALSE(cluster.join_and_wait(joiner, 0));
    transfers.stop();
    cluster.run_for(1s);
    const std::string sum = std::to_string(transfers.commits() + 1);
    CHECK(read(cluster, 0, "a") == "-" + sum);
    CHECK(read(cluster, 0, "b") == sum);
    CHECK(read(cluster, 0, "c") == sum);
    CHECK(cluster.table(0).list(0, {.only_counts = true}).count == 3);
  }
}

TEST_CASE("a full node refuses a transaction that adds an entry, and completes one that erases") {
  Accounts accounts(ClusterOptions{.node = {.partitions = kPartitions, .replicas = 1, .max_memory_bytes = 1U << 20U}});
  const std::string value(1000, 'v');
  std::error_code error;
  for (int i = 0; !error; ++i)
    accounts.cluster.table(1).put(accounts.key_of(1, "fill" + std::to_string(i) + "/"), value, error);
  REQUIRE(error == Errc::out_of_memory);
  const std::string added = accounts.key_of(1, "added");
  CHECK(accounts.run(0, {Step::add(accounts.a, 1), Step::put(added, value + value)}).error == Errc::out_of_memory);
  CHECK_FALSE(accounts.run(0, {Step::add(accounts.a, 1), Step::erase(accounts.b)}).error);
  CHECK(read(accounts.cluster, 0, accounts.a) == "101");
  CHECK(read(accounts.cluster, 0, accounts.b) == "nothing");
}

TEST_CASE_FIXTURE(OneCopy, "the limit of steps holds for each partition") {
  std::vector<std::string> keys;
  for (std::size_t i = 0; i < 2 * dht::kMaxPartitionSteps; ++i)
    keys.push_back("key" + std::to_string(i));
  Steps steps;
  for (const std::string& key : keys)
    steps.push_back(Step::put(key, "v"));
  CHECK_FALSE(run(0, steps).error);
  steps.assign(dht::kMaxPartitionSteps + 1, Step::add(b, 1));
  steps.push_back(Step::add(a, 1));
  CHECK(run(0, steps).error == Errc::too_large);
}

TEST_CASE_FIXTURE(OneCopy, "more transactions than a ledger holds all commit") {
  std::vector<PendingAnswer> answers;
  for (int i = 0; i < 600; ++i) {
    const std::string prefix = std::to_string(i) + "/";
    const std::string home = key_beside(i % 2 == 0 ? a : c, prefix);
    answers.push_back(begin(0, {Step::add(home, 1), Step::add(key_beside(b, prefix), 1)}));
  }
  for (const PendingAnswer& answer : answers)
    REQUIRE_FALSE(wait_for(answer).error);
  CHECK(metrics(0).waits > 0);
  CHECK(metrics(1).waits > 0);
  check_nothing_is_left();
}

}  // namespace
}  // namespace scenario::transactions
