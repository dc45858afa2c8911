// Transactions over several partitions, with a fault at a chosen step. The simulator has the random cases.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/detail/node_hooks.h>
#include <dht/testing/cluster.h>

#include "coordination/snapshot_reader.h"
#include "model/transaction_run.h"
#include "support/cluster_checks.h"
#include "wire/message_type.h"

namespace scenario::transactions {
namespace {

using namespace std::chrono_literals;
using dht::Errc;
using dht::Precondition;
using dht::testing::Cluster;
using dht::testing::ClusterOptions;
using dht::wire::MessageType;
using Step = dht::TransactionStep;
using Steps = std::vector<Step>;

constexpr std::uint32_t kPartitions = 16;

dht::PartitionId partition_of(std::string_view key) {
  return dht::HashSlotPartitioner().partition_of(key, kPartitions);
}

struct Answer {
  std::error_code error;
  dht::TransactionResult result;
};
using PendingAnswer = std::shared_ptr<std::optional<Answer>>;

/// `a` is a key of node 0, `b` one of node 1, and `c` one of node 2. Each begins with 100.
struct Accounts {
  explicit Accounts(std::uint32_t copies, dht::Duration disk_time = {})
      : Accounts(ClusterOptions{
            .node = {.partitions = kPartitions, .replicas = copies}, .storage_delay = disk_time, .durable = true}) {}
  explicit Accounts(ClusterOptions options) : cluster(std::move(options)) {
    cluster.run_for(25s);
    for (auto [key, node] : {std::pair(&a, 0U), {&b, 1U}, {&c, 2U}}) {
      *key = key_of(node, "account");
      cluster.table(0).put(*key, "100");
    }
  }

  std::string key_where(const std::string& prefix, const std::function<bool(const std::string&)>& fits) const {
    for (int i = 0;; ++i) {
      if (std::string key = prefix + std::to_string(i); fits(key)) return key;
    }
  }
  std::string key_of(std::size_t node, const std::string& prefix) {
    return key_where(prefix, [&](const std::string& key) { return is_primary(cluster, node, key); });
  }
  std::string key_beside(const std::string& other, const std::string& prefix) const {
    return key_where(prefix, [&](const std::string& key) { return partition_of(key) == partition_of(other); });
  }

  PendingAnswer begin(std::size_t node, const Steps& steps, std::chrono::milliseconds deadline = 5s) {
    auto answer = std::make_shared<std::optional<Answer>>();
    cluster.table(node).transact(steps, {deadline}, [answer](std::error_code error, dht::TransactionResult result) {
      *answer = Answer{error, std::move(result)};
    });
    return answer;
  }
  Answer wait_for(const PendingAnswer& answer) {
    REQUIRE(cluster.run_until([&] { return answer->has_value(); }, 30s));
    return answer->value_or(Answer{});
  }
  Answer run(std::size_t node, const Steps& steps) { return wait_for(begin(node, steps)); }
  static Steps transfer(const std::string& from, const std::string& to) {
    return {Step::add(from, -1), Step::add(to, 1)};
  }

  /// Until `heal`, these frames break their connection instead of arriving.
  void break_frames(std::function<bool(const dht::Address& from, MessageType)> is_lost) {
    cluster.network().set_filter(
        [is_lost = std::move(is_lost)](const dht::Address& from, const dht::Address&, dht::Lane, dht::Frame frame) {
          return !is_lost(from, MessageType{frame.type});
        });
  }
  /// Lets node 0 answer a transfer from `a` to `b`, but not deliver its apply until `heal`.
  void commit_without_apply() {
    break_frames(
        [](const dht::Address&, MessageType type) { return type == MessageType::finish || type == MessageType::push; });
    REQUIRE_FALSE(run(0, transfer(a, b)).error);
  }
  void heal() { cluster.network().set_filter({}); }

  std::size_t reserved_entries(std::size_t node) {
    std::size_t count = 0;
    for (const auto& [partition, entries] : cluster.disk(node).entries()) {
      for (const auto& [key, entry] : entries)
        count += dht::base::is_reserved_key(key) ? 1U : 0U;
    }
    return count;
  }
  void check_nothing_is_left() {
    cluster.run_for(15s);
    for (std::size_t node = 0; node < cluster.size(); ++node) {
      if (!cluster.is_running(node)) continue;
      CHECK(reserved_entries(node) == 0);
      CHECK_FALSE(cluster.node(node).status().oldest_intent);
    }
  }
  const dht::NodeMetrics::Transactions& metrics(std::size_t node) { return cluster.node(node).metrics().transactions; }

  Cluster cluster;
  std::string a;
  std::string b;
  std::string c;
};

struct OneCopy : Accounts {
  OneCopy() : Accounts(1) {}
};
struct ThreeCopies : Accounts {
  ThreeCopies() : Accounts(3) {}
};

/// Repeats a transaction until it is destroyed or stopped.
class Repeater {
 public:
  Repeater(dht::Table& table, std::vector<Steps> rounds) : table_(table), rounds_(std::move(rounds)) { send(); }
  ~Repeater() { stop(); }
  Repeater(const Repeater&) = delete;
  Repeater& operator=(const Repeater&) = delete;

  void stop() { *is_running_ = false; }
  std::size_t commits() const noexcept { return commits_; }

 private:
  void send() {
    table_.transact(rounds_[commits_ % rounds_.size()], {},
                    [this, is_running = is_running_](std::error_code error, const dht::TransactionResult&) {
                      if (!*is_running) return;
                      REQUIRE_MESSAGE(!error, error.message());
                      ++commits_;
                      send();
                    });
  }

  dht::Table& table_;
  const std::vector<Steps> rounds_;
  std::size_t commits_ = 0;
  const std::shared_ptr<bool> is_running_ = std::make_shared<bool>(true);
};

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

TEST_CASE_FIXTURE(ThreeCopies, "transactions on the same keys go in groups, and fail singly") {
  cluster.table(0).put(c, "text");
  std::vector<PendingAnswer> answers;
  for (std::size_t i = 0; i < 21; ++i)
    answers.push_back(begin(2, i == 7 ? Steps{Step::add(a, -1), Step::add(c, 1)} : transfer(a, b)));
  std::set<std::string> sums;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const Answer answer = wait_for(answers[i]);
    CHECK(answer.error == (i == 7 ? Errc::not_an_integer : std::error_code()));
    if (i == 7) CHECK(answer.result.failed_step == 1);
    if (i != 7) sums.emplace(answer.result.steps.at(1).value.value().view());
  }
  CHECK(sums.size() == 20);
  CHECK(read(cluster, 1, a) == "80");
  CHECK(read(cluster, 1, b) == "120");
  CHECK(metrics(0).commits == 2);
}

TEST_CASE_FIXTURE(ThreeCopies, "a short deadline does not leave the outcome of other transactions unknown") {
  cluster.network().set_latency(20ms, 20ms);
  begin(2, transfer(a, b));
  const PendingAnswer hasty = begin(2, transfer(a, b), 200ms);
  const PendingAnswer patient = begin(2, transfer(a, b));
  CHECK(wait_for(hasty).error);
  CHECK_FALSE(wait_for(patient).error);
}

TEST_CASE_FIXTURE(ThreeCopies, "a group is not sent again for a caller that has cancelled") {
  const PendingAnswer first = begin(2, transfer(a, b));
  const auto ignore = [](std::error_code, const dht::TransactionResult&) {};
  const dht::OperationId cancelled = cluster.node(2).transact(Steps{Step::add(a, -50), Step::add(b, 50)}, {}, ignore);
  const PendingAnswer other = begin(2, transfer(a, b));
  wait_for(first);
  cluster.pause(0);
  cluster.node(2).cancel(cancelled);
  CHECK_FALSE(wait_for(other).error);
  CHECK(read(cluster, 2, b) == "102");
}

TEST_CASE_FIXTURE(ThreeCopies, "a transaction that is held back can be cancelled") {
  const PendingAnswer first = begin(2, transfer(a, b));
  std::optional<std::error_code> second;
  const auto note = [&](std::error_code error, const dht::TransactionResult&) { second = error; };
  cluster.node(2).cancel(cluster.node(2).transact(transfer(a, b), {}, note));
  CHECK(second == Errc::cancelled);
  CHECK_FALSE(wait_for(first).error);
  cluster.run_for(1s);
  CHECK(read(cluster, 1, b) == "101");
}

TEST_CASE_FIXTURE(ThreeCopies, "a read of several partitions writes nothing, and backups answer it") {
  const Steps reads = {Step::read(a), Step::read(b), Step::read("absent")};
  run(2, reads);
  cluster.run_for(20ms);
  const std::uint64_t forwarded = cluster.node(2).metrics().forwarded;
  const Answer answer = run(2, reads);
  REQUIRE(answer.result.steps.size() == 3);
  CHECK(answer.result.steps[1].value == "100");
  CHECK(answer.result.steps[2] == dht::StepResult{.is_done = true});
  CHECK(cluster.node(2).metrics().forwarded == forwarded);
  CHECK(metrics(2).snapshots == 2);
  CHECK(metrics(0).commits == 0);
  CHECK(run(2, {Step::read(a), Step::read(b, Precondition::absent())}).result.failed_step == 1);
}

TEST_CASE_FIXTURE(OneCopy, "a snapshot finds a value that is renamed back and forth exactly once") {
  cluster.network().set_latency(10us, 3ms);
  cluster.network().slow_one_way(cluster.address(2), cluster.address(1), 8ms);
  cluster.table(0).erase(b);
  const Repeater renames(cluster.table(0), {{Step::erase(a), Step::put(b, "x")}, {Step::put(a, "x"), Step::erase(b)}});
  for (int i = 0; i < 200; ++i) {
    const Answer answer = run(2, {Step::read(a), Step::read(b)});
    REQUIRE_FALSE(answer.error);
    REQUIRE(answer.result.steps[0].existed != answer.result.steps[1].existed);
  }
  CHECK(metrics(2).snapshot_conflicts > 0);
}

TEST_CASE("the values of snapshots count as request memory") {
  Accounts lab(ClusterOptions{.node = {.partitions = kPartitions, .replicas = 1, .max_request_bytes = 500'000}});
  lab.cluster.table(0).put(lab.a, std::string(600'000, 'x'));
  const Steps reads{Step::read(lab.b), Step::read(lab.a)};
  const PendingAnswer first = lab.begin(0, reads);
  CHECK(lab.run(0, reads).error == Errc::overloaded);
  CHECK_FALSE(lab.wait_for(first).error);
  CHECK_FALSE(lab.run(0, reads).error);
}

TEST_CASE_FIXTURE(ThreeCopies, "an absence mark holds only while its key stays absent") {
  const std::string key = key_beside(b, "absent");
  Step marked = Step::read(key);
  dht::base::add_flag(marked, dht::base::kMarksAbsence);
  const dht::Version mark = run(2, {marked}).result.steps.at(0).version;
  REQUIRE(dht::base::is_absence_mark(mark));
  std::error_code expected = Errc::precondition_failed;
  SUBCASE("another key is written") {
    cluster.table(0).put(b, "x");
    expected = {};
  }
  SUBCASE("it is put and erased") {
    cluster.table(0).put(key, "x");
    cluster.table(0).erase(key);
  }
  SUBCASE("transactions put and erase it") {
    run(0, {Step::add(a, 1), Step::put(key, "x")});
    run(0, {Step::add(a, 1), Step::erase(key)});
  }
  SUBCASE("its primary fails") { cluster.crash(1); }
  CHECK(run(2, {Step::add(c, 1), Step::read(key, dht::base::has_version(mark))}).error == expected);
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

TEST_CASE_FIXTURE(ThreeCopies, "the transactions that a leaving node holds back take effect in its former cluster") {
  cluster.network().set_latency(5ms, 5ms);
  std::int64_t acknowledged = 0;
  bool goes_on = true;
  std::function<void()> send = [&] {
    cluster.node(2).transact(transfer(a, b), {}, [&](std::error_code error, const dht::TransactionResult&) {
      CHECK(error != Errc::outcome_unknown);
      acknowledged += error ? 0 : 1;
      if (!error && goes_on) send();
    });
  };
  for (int client = 0; client < 100; ++client)
    send();
  REQUIRE_FALSE(cluster.leave_and_wait(2));
  goes_on = false;
  cluster.run_for(6s);
  CHECK(read(cluster, 0, b) == std::to_string(100 + acknowledged));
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
  for (std::size_t i = 0; i < 2 * dht::kMaxTransactionSteps; ++i)
    keys.push_back("key" + std::to_string(i));
  Steps steps;
  for (const std::string& key : keys)
    steps.push_back(Step::put(key, "v"));
  CHECK_FALSE(run(0, steps).error);
  steps.assign(dht::kMaxTransactionSteps + 1, Step::add(b, 1));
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
