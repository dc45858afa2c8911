// Transactions without a shared key that a node sends as one.
#include <cstddef>
#include <cstdint>
#include <list>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "support/accounts.h"

namespace scenario::transactions::group_commit {
namespace {

struct Callers : Accounts {
  explicit Callers(std::size_t nodes = 3, std::uint32_t copies = 3)
      : Accounts(
            ClusterOptions{.nodes = nodes, .node = {.partitions = kPartitions, .replicas = copies}, .durable = true}) {
    cluster.network().set_latency(1ms, 1ms);
    for (int i = 0; i < 20; ++i)
      run(0, puts("warm"));  // the node learns the usual time of a flight
  }

  static Steps puts(const std::string& caller, int count = 8) {
    Steps steps;
    for (int i = 0; i < count; ++i)
      steps.push_back(Step::put(caller + ":" + std::to_string(i), caller));
    return steps;
  }
  /// Puts whose primaries are these nodes, in turn.
  Steps puts_at(const std::string& caller, const std::vector<std::size_t>& nodes) {
    Steps steps;
    for (std::size_t i = 0; i < 8; ++i)
      steps.push_back(Step::put(key_of(nodes[i % nodes.size()], caller + ":" + std::to_string(i) + ":"), caller));
    return steps;
  }
  std::uint64_t commits() {
    std::uint64_t sum = 0;
    for (std::size_t node = 0; node < cluster.size(); ++node)
      sum += metrics(node).commits;
    return sum;
  }
  dht::Duration time_of(const Steps& steps) {
    const dht::Instant began = cluster.timeline().now();
    CHECK_FALSE(run(0, steps).error);
    return cluster.timeline().now() - began;
  }
  /// Begins a flight, and then these transactions. Returns how many of them have gone in a group.
  std::uint64_t grouped_of(const std::vector<Steps>& transactions) {
    const std::uint64_t before = metrics(0).grouped;
    std::vector<PendingAnswer> answers{begin(0, puts("first"))};
    for (const Steps& steps : transactions)
      answers.push_back(begin(0, steps));
    for (const PendingAnswer& answer : answers)
      CHECK_FALSE(wait_for(answer).error);
    return metrics(0).grouped - before;
  }
};

TEST_CASE_FIXTURE(Callers, "unrelated callers end up in one group, and not in two halves") {
  std::list<Repeater> callers;
  for (int i = 0; i < 16; ++i)
    callers.emplace_back(cluster.table(0), std::vector<Steps>{puts("caller" + std::to_string(i))});
  cluster.run_for(100ms);
  const std::uint64_t commits_before = commits();
  const std::size_t calls_before = callers.back().commits();
  cluster.run_for(500ms);
  const std::size_t calls = callers.back().commits() - calls_before;
  CHECK(calls > 30);
  CHECK(commits() - commits_before <= calls + 1);
}

TEST_CASE_FIXTURE(Callers, "each member of a group gets its own results") {
  cluster.table(0).put("y:3", "old");
  begin(0, puts("first"));
  const PendingAnswer x = begin(0, puts("x", 5));
  const PendingAnswer y = begin(0, puts("y"));
  CHECK(wait_for(x).result.steps.size() == 5);
  const dht::TransactionResult of_y = wait_for(y).result;
  CHECK(metrics(0).grouped == 2);
  for (std::size_t i = 0; i < 8; ++i) {
    CHECK(of_y.steps.at(i).existed == (i == 3));
    CHECK(of_y.steps.at(i).version == cluster.table(1).get("y:" + std::to_string(i)).value_or(dht::Entry()).version);
  }
}

TEST_CASE_FIXTURE(Callers, "a lone caller never waits") {
  Steps guarded = puts("lone");
  guarded.back().condition = Precondition::present();  // so it has no cohort
  const dht::Duration first = time_of(puts("lone"));
  for (int i = 0; i < 5; ++i)
    CHECK(time_of(puts("lone")) <= first + 2ms);
  CHECK(time_of(puts("lone")) == time_of(guarded));
}

TEST_CASE_FIXTURE(Callers, "only transactions that cannot harm each other are merged") {
  Steps x = puts("x");
  Steps y = puts("y");
  CHECK(grouped_of({x, y}) == 2);
  SUBCASE("a condition") { x.back().condition = Precondition::present(); }
  SUBCASE("a sum") { x.back() = Step::add("sum", 1); }
  SUBCASE("a value of unknown size") { x.back() = Step::read("x:7"); }
  SUBCASE("a large transaction") { x = puts("x", 600); }
  cluster.run_for(100ms);
  CHECK(grouped_of({x, y}) == 0);
}

TEST_CASE_FIXTURE(Callers, "transactions do not wait for a flight that meets few partitions") {
  const PendingAnswer small = begin(0, puts("small", 2));
  const PendingAnswer x = begin(0, puts("x", 2));
  CHECK_FALSE(run(0, puts("y", 2)).error);
  CHECK(metrics(0).grouped == 0);
}

TEST_CASE_FIXTURE(Callers, "a full group goes at once") {
  const PendingAnswer first = begin(0, puts("first"));
  for (const char* const caller : {"w", "x", "y", "z"})
    begin(0, puts(caller, 256));
  CHECK(metrics(0).grouped == 4);
  CHECK_FALSE(first->has_value());
}

TEST_CASE("a paused primary or a hanging disk holds up no caller of other members") {
  Callers world(3, 1);
  const dht::Duration usual = world.time_of(world.puts_at("innocent", {0, 1}));
  SUBCASE("paused") { world.cluster.pause(2); }
  SUBCASE("hanging") { world.cluster.disk(2).hang(); }
  for (int round = 0; round < 5; ++round) {
    const PendingAnswer doomed = world.begin(0, world.puts_at("doomed" + std::to_string(round), {0, 1, 2}));
    CHECK(world.time_of(world.puts_at("innocent", {0, 1})) <= usual + 2ms);
    CHECK_FALSE(doomed->has_value());
  }
}

TEST_CASE_FIXTURE(Callers, "a flight that waits for a locked key delays other callers once, and briefly") {
  const dht::Duration usual = time_of(puts("innocent"));
  Steps locked = puts("locked");
  locked.push_back(Step::put(b, "new"));
  const dht::detail::TransactionExtras hold{.claim = 1};
  CHECK_FALSE(wait_for(begin_with(1, {Step::read(b)}, hold)).error);
  const PendingAnswer slow = begin(0, locked);
  CHECK(time_of(puts("innocent")) <= 4 * usual);
  CHECK(time_of(puts("innocent")) <= usual + 2ms);
  CHECK_FALSE(slow->has_value());
}

TEST_CASE_FIXTURE(Callers, "a node that stops answers the callers that wait for a group") {
  begin(0, puts("first"));
  const PendingAnswer waiting = begin(0, puts("x"));
  cluster.crash(0);
  CHECK(wait_for(waiting).error == Errc::stopped);
}

}  // namespace
}  // namespace scenario::transactions::group_commit
