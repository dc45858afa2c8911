// dht::transact with several callers on the same keys.
#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <format>
#include <functional>
#include <map>
#include <random>
#include <ranges>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/table_decorator.h>
#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>
#include <dht/typed_table.h>

#include "../seeds.h"

namespace scenario::function_transactions {
namespace {

using namespace std::chrono_literals;
using dht::Errc;
using dht::Table;
using dht::Transaction;
using dht::testing::Cluster;
using Callers = std::vector<std::function<void()>>;
using Numbers = dht::TypedTable<int>;
using Texts = dht::TypedTable<std::string>;

/// Three programs, each with a rule that only serializable transactions keep.
class Programs {
 public:
  explicit Programs(Table& table) {
    for (const char* const account : kAccounts)
      Numbers(table).put(account, kOpening);
    table.put("doctor:0", "on call");
    table.put("doctor:1", "on call");
  }

  void run(Table& table, std::uint64_t seed) {
    std::mt19937_64 random(seed);
    for (int round = 0; round < 12; ++round) {
      const std::uint64_t first = random();
      const std::uint64_t second = random();
      const auto program =
          std::array{&Programs::transfer, &Programs::audit, &Programs::rename, &Programs::change_duty}.at(random() % 4);
      std::error_code error;
      try {
        dht::transact(
            table, [&](Transaction& t) { (this->*program)(t, first, second); }, {.deadline = 20s}, error);
      } catch (const std::logic_error& broken) {
        broken_rules.insert(broken.what());
      }
      errors.insert(error);
    }
  }

  void check_at_end(Table& table) {
    try {
      dht::transact(table, [this](Transaction& t) { audit(t, 0, 0); }, {.deadline = 20s});
    } catch (const std::logic_error& broken) {
      broken_rules.insert(broken.what());
    }
    std::map<std::string, std::string> users_by_name;
    for (const auto& [user, name] : Texts(table, "user:").entries())
      users_by_name[name] += user;
    if (users_by_name != std::ranges::to<std::map<std::string, std::string>>(Texts(table, "name:").entries()))
      broken_rules.insert("index");
  }

  std::set<std::string> broken_rules;
  std::set<std::error_code> errors;

 private:
  static constexpr std::array kAccounts{"account:a", "account:b", "account:c"};
  static constexpr int kOpening = 10;

  void transfer(Transaction& t, std::uint64_t first, std::uint64_t second) const {
    const Numbers money{t};
    const char* const from = kAccounts.at(first % kAccounts.size());
    const char* const to = kAccounts.at(second % kAccounts.size());
    const int balance = money.get(t, from).value();
    if (balance < 7) return;
    money.put(t, from, balance - 7);
    if (second % 2 == 0) return money.add(t, to, 7);
    money.put(t, to, money.get(t, to).value() + 7);
  }

  /// It only reads, one key after the other.
  void audit(Transaction& t, std::uint64_t /*first*/, std::uint64_t /*second*/) const {
    int sum = 0;
    for (const char* const account : kAccounts) {
      const int balance = Numbers(t).get(account).value();
      if (balance < 0) throw std::logic_error("balance");
      sum += balance;
    }
    if (sum != kOpening * std::ssize(kAccounts)) throw std::logic_error("balance");
    if (!t.get("doctor:0") && !t.get("doctor:1")) throw std::logic_error("doctors");
  }

  void rename(Transaction& t, std::uint64_t first, std::uint64_t second) const {
    const Texts names{t, "user:"};
    const Texts users{t, "name:"};
    const std::string user = std::to_string(first % 3);
    const std::string name = std::to_string(second % 4);
    if (users.get(t, name)) return;
    if (const auto former = names.get(t, user)) users.erase(t, *former);
    names.put(t, user, name);
    users.put(t, name, user);
  }

  /// Each doctor writes only one key, so this is write skew.
  void change_duty(Transaction& t, std::uint64_t first, std::uint64_t /*second*/) const {
    const std::string own = std::format("doctor:{}", first % 2);
    const auto both = t.multi_get({own, std::format("doctor:{}", 1 - first % 2)});
    if (!both[0] && !both[1]) throw std::logic_error("doctors");
    if (!both[0]) return t.put(own, "on call");
    if (both[1]) t.erase(own);
  }
};

/// Removes the validation of reads.
struct TrustingTable final : dht::TableDecorator {
  using TableDecorator::TableDecorator;

  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override {
    std::vector<dht::TransactionStep> unguarded(steps.begin(), steps.end());
    for (dht::TransactionStep& step : unguarded)
      step.condition = {};
    return TableDecorator::do_transact(unguarded, options, std::move(handler));
  }
};

Programs race_on_fake(std::uint64_t seed, bool validates) {
  dht::testing::Timeline timeline;
  dht::testing::ManualScheduler scheduler{timeline, seed};
  dht::testing::FakeTable stored{scheduler};
  TrustingTable trusting{stored};
  Table& table = validates ? static_cast<Table&>(stored) : trusting;
  Programs programs{stored};
  Callers callers;
  for (std::uint64_t caller = 0; caller < 4; ++caller)
    callers.emplace_back([&, caller] { programs.run(table, seed * 10 + caller); });
  dht::testing::race(timeline, seed, callers);
  programs.check_at_end(stored);
  return programs;
}

TEST_CASE("transfers, a unique index and two doctors keep their rules on a FakeTable") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(50); ++seed) {
    CAPTURE(seed);
    const Programs programs = race_on_fake(seed, true);
    CHECK(programs.broken_rules.empty());
    CHECK(programs.errors == std::set{std::error_code()});
  }
}

TEST_CASE("without the validation of reads, each of these programs breaks its rule") {
  const std::set<std::string> all{"balance", "doctors", "index"};
  std::set<std::string> broken;
  for (std::uint64_t seed = 1; seed <= 200 && broken != all; ++seed)
    broken.merge(race_on_fake(seed, false).broken_rules);
  CHECK(broken == all);
}

TEST_CASE("these programs keep their rules through nodes and clients of a cluster with crashes") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(40); ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.seed = seed, .node = {.partitions = 16}, .durable = true}};
    Programs programs{cluster.table(0)};
    const std::size_t victim = seed % 3;
    Callers callers;
    for (std::uint64_t caller = 0; caller < 6; ++caller) {
      Table& table = caller < 3 ? cluster.table(caller) : cluster.add_client();
      callers.emplace_back([&, caller] { programs.run(table, seed * 10 + caller); });
    }
    callers.emplace_back([&] {
      using Crash = dht::testing::MemoryNetwork::Crash;
      cluster.run_for(std::chrono::microseconds(seed * 7919 % 60'000));
      cluster.crash(victim, seed % 2 == 0 ? Crash::process : Crash::machine);
      cluster.run_for(seed % 5 == 0 ? 10ms : 4s);
      cluster.restart(victim);
    });
    cluster.race(callers);
    cluster.run_for(5s);
    programs.check_at_end(cluster.table((victim + 1) % 3));
    CHECK(programs.broken_rules.empty());
    for (const std::error_code error : programs.errors)
      CHECK_MESSAGE((!error || error == Errc::stopped || error == Errc::outcome_unknown), error.message());
  }
}

/// Stands for a client on a machine whose wall clock is wrong.
struct SkewedTable final : dht::TableDecorator {
  SkewedTable(Table& table, dht::testing::Timeline& timeline, std::uint64_t seed)
      : TableDecorator(table), clock(timeline, seed) {}
  ~SkewedTable() override { detach_users(); }
  dht::Scheduler* do_time_source() override { return &clock; }

  dht::testing::ManualScheduler clock;
};

TEST_CASE("16 callers on one item need at most 2 attempts for an order, and none fails") {
  constexpr int kCallers = 16;
  constexpr int kOrders = 10;
  std::size_t clients = 0;
  std::string order_prefix = "order";
  std::chrono::milliseconds skew{0};
  SUBCASE("through the nodes") {}
  SUBCASE("through one client") { clients = 1; }
  SUBCASE("through one client, with the item at the home") {
    clients = 1;
    order_prefix = "to ship";
  }
  SUBCASE("each with a client") { clients = kCallers; }
  SUBCASE("each with a client whose clock is wrong") {
    clients = kCallers;
    skew = 1min;
  }
  Cluster cluster{{.sync_delay = 1ms}};
  std::vector<Table*> tables;
  std::deque<SkewedTable> skewed;
  while (tables.size() < (clients == 0 ? cluster.size() : clients)) {
    tables.push_back(clients == 0 ? &cluster.table(tables.size()) : &cluster.add_client());
    tables.back() = &skewed.emplace_back(*tables.back(), cluster.timeline(), tables.size());
    skewed.back().clock.set_wall_offset(skew * (std::ssize(tables) - kCallers / 2));
  }
  Numbers(cluster.table(0)).put("stock", kCallers * kOrders);
  int attempts = 0;
  dht::Duration longest{0};
  Callers callers;
  for (std::size_t caller = 0; caller < kCallers; ++caller) {
    callers.emplace_back([&, caller, &table = *tables[caller % tables.size()]] {
      const Numbers stock{table};
      for (int order = 0; order < kOrders; ++order) {
        const dht::Instant began = cluster.timeline().now();
        dht::transact(table, [&](Transaction& t) {
          ++attempts;
          stock.put(t, "stock", stock.get(t, "stock").value() - 1);
          t.put(std::format("{}:{}:{}", order_prefix, caller, order), "tea");
        });
        longest = std::max(longest, cluster.timeline().now() - began);
      }
    });
  }
  cluster.race(callers);
  CHECK(Numbers(cluster.table(0)).get("stock") == 0);
  CHECK(attempts <= kCallers * kOrders * 3 / 2);
  CHECK(longest < 3 * kCallers * 10ms);
}

TEST_CASE("a slow transaction does not starve beside plain writers, even if its clock is ahead") {
  Cluster cluster;
  SkewedTable table{cluster.add_client(), cluster.timeline(), 1};
  SUBCASE("a right clock") {}
  SUBCASE("a clock that is an hour ahead") { table.clock.set_wall_offset(1h); }
  int left = 3;
  int attempts = 0;
  std::int64_t increments = 0;
  const auto writer = [&] {
    while (left > 0) {
      cluster.table(1).increment("n");
      ++increments;
    }
  };
  const auto slow = [&](Transaction& t) {
    ++attempts;
    t.increment("n", 1'000'000);
    cluster.run_for(50ms);
  };
  const auto caller = [&] {
    for (std::error_code error; left > 0; --left) {
      dht::transact(table, slow, error);
      CHECK_FALSE(error);
    }
  };
  cluster.race({writer, writer, caller});
  CHECK(attempts <= 6);
  CHECK(cluster.table(0).increment("n", 0) == 3'000'000 + increments);
}

TEST_CASE("an outdated commit does not wait for the whole queue of holders") {
  using Step = dht::TransactionStep;
  Cluster cluster;
  std::vector<Step> outdated{Step::put("n", "0", dht::Precondition::matches(1)), Step::put("other", "0")};
  SUBCASE("at its home") {}
  SUBCASE("at a participant") { std::ranges::reverse(outdated); }
  const auto slow = [&](Transaction& t) {
    t.increment("n");
    cluster.run_for(100ms);
  };
  Callers callers(16, [&] { dht::transact(cluster.table(0), slow); });
  callers.emplace_back([&] {
    cluster.run_for(200ms);
    const dht::Instant began = cluster.timeline().now();
    CHECK_FALSE(cluster.table(1).try_transact(outdated));
    CHECK(cluster.timeline().now() - began < 400ms);
  });
  cluster.race(callers);
  CHECK(cluster.table(0).increment("n", 0) == 16);
}

TEST_CASE("a transaction that has claimed a key and writes nothing holds up no writer") {
  Cluster cluster;
  Table& table = cluster.add_client();
  int attempts = 0;
  dht::transact(table, [&](Transaction& t) {
    t.get("n");
    if (++attempts > 1) return;
    t.put("n", "lost");
    cluster.table(0).put("n", "1");
  });
  const dht::Instant began = cluster.timeline().now();
  cluster.table(0).put("n", "2");
  CHECK(attempts == 2);
  CHECK(cluster.timeline().now() - began < 20ms);
}

TEST_CASE("a failed validation leaves no hold on a key that was read without a claim") {
  Cluster cluster;
  Table& table = cluster.add_client();
  const auto lose_once = [&](const std::vector<std::string>& keys) {
    int attempts = 0;
    dht::transact(table, [&](Transaction& t) {
      for (const std::string& key : keys)
        t.get(key);
      if (++attempts == 1) cluster.table(0).increment(keys.front());
    });
    CHECK(attempts == 2);
  };
  lose_once({"busy", "other"});
  const dht::Instant began = cluster.timeline().now();
  lose_once({"quiet", "busy"});
  CHECK(cluster.timeline().now() - began < 100ms);
}

TEST_CASE("bounded additions of many callers never oversell") {
  Cluster cluster;
  cluster.table(0).put("stock", "5");
  int sold = 0;
  Table& client = cluster.add_client();
  const auto buy = [&] {
    using Step = dht::TransactionStep;
    if (client.try_transact({Step::add("sales", 1), Step::add("stock", -1, {.min = 0})})) ++sold;
  };
  cluster.race(Callers(12, buy));
  CHECK(sold == 5);
  CHECK(Numbers(client).multi_get({"stock", "sales"}) == std::vector<std::optional<int>>{0, 5});
}

}  // namespace
}  // namespace scenario::function_transactions
