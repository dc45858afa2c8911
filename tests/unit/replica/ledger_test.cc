// Intents and decisions at a primary: when it answers, and what the next term inherits.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "support.h"

namespace dht::replica::ledger_test {
namespace {

using namespace std::chrono_literals;
using testing::Host;
using State = request::Push::Result;

constexpr wire::TransactionId kId = 5;
constexpr PartitionId kOther = 3;

/// A primary with one backup, which acknowledges only in `settle`.
struct Partition {
  Partition() {
    const PartitionRecord record{.epoch = 1, .primary_term = 1, .backups = {testing::kLearner}};
    primary.serve_as(record);
    backup.begin_empty_backup(record);
    settle();
  }

  void settle() { testing::deliver(primary, backup); }
  static void step(Host& host, Function<void(PrimaryRole&, ReplicaActions&)> run) {
    host.reenter(Host::kPartition, [&](CopyOwner&, ReplicaActions& effects) { run(host.primary(), effects); });
  }
  static TransactionHandler note_in(std::optional<std::error_code>& answer) {
    return [&answer](std::error_code error, const TransactionResult&) { answer = error; };
  }

  void prepare(const std::vector<TransactionStep>& steps) {
    step(primary, [&](PrimaryRole& role, ReplicaActions& effects) {
      TransactionHandler handler = note_in(vote);
      effects.answer(handler,
                     role.transactions().prepare({{steps}, {kId, kOther}}, primary.time(), handler, effects, {}));
    });
  }
  void apply(Host& host) {
    applied.reset();
    step(host, [&](PrimaryRole& role, ReplicaActions& effects) {
      role.ledger().finish(
          {kId, true}, host.time().cluster, [this](std::error_code error) { applied = error; }, effects);
    });
  }
  void open(std::uint32_t earlier_attempts = 0) {
    primary.primary().ledger().decisions().open(
        {kId, earlier_attempts, 1, [this](std::error_code error) { aborted = error; }});
  }
  void commit() {
    const TransactionStep put = TransactionStep::put("home", "new");
    step(primary, [&](PrimaryRole& role, ReplicaActions& effects) {
      Commit own{{{kId, {kOther}}}, {0, {&put, 1}, {&place, 1}}, {.steps = std::vector<StepResult>(1)}};
      TransactionHandler handler = note_in(committed);
      effects.answer(handler, role.transactions().commit(std::move(own), primary.time(), handler, effects, {}, {}));
    });
  }
  void push(Host& host, const request::Push& request) {
    pushed.reset();
    step(host, [&](PrimaryRole& role, ReplicaActions& effects) {
      role.ledger().push(
          request, 250ms, [this](std::error_code, State state) { pushed = state; }, effects);
    });
  }

  Host primary;
  Host backup;
  const std::uint32_t place = 0;
  std::optional<std::error_code> vote;
  std::optional<std::error_code> applied;
  std::optional<std::error_code> committed;
  std::optional<std::error_code> aborted;
  std::optional<State> pushed;
};

bool has_succeeded(const std::optional<std::error_code>& answer) { return answer && !*answer; }

TEST_CASE_FIXTURE(Partition, "a vote waits until the backup has the intent") {
  SUBCASE("it writes") { prepare({TransactionStep::put("key", "new")}); }
  SUBCASE("it only reads") { prepare({TransactionStep::read("key")}); }
  CHECK_FALSE(vote.has_value());
  settle();
  CHECK(has_succeeded(vote));
  CHECK(backup.entries().size() == 2);
  CHECK(primary.value("key") == "(none)");
}

TEST_CASE_FIXTURE(Partition, "the answer to an apply waits for the backup, even if it finds no intent") {
  prepare({TransactionStep::put("key", "new")});
  settle();
  apply(primary);
  CHECK_FALSE(applied.has_value());
  apply(primary);
  CHECK_FALSE(applied.has_value());
  settle();
  CHECK(has_succeeded(applied));
  CHECK(backup.entries().size() == 1);
  CHECK(backup.value("key") == "new");
}

TEST_CASE_FIXTURE(Partition, "the answer to a push waits until the backup has the decision") {
  open();
  commit();
  push(primary, {.id = kId, .wounds = true});
  CHECK_FALSE(pushed.has_value());
  settle();
  CHECK((pushed == State::committed));
  CHECK(has_succeeded(committed));
  CHECK_FALSE(aborted.has_value());
}

TEST_CASE_FIXTURE(Partition, "a home commits only an open id") {
  open();
  push(primary, {.id = kId, .waited_ms = 249});
  REQUIRE((pushed == State::open));
  SUBCASE("a wound has closed it") { push(primary, {.id = kId, .wounds = true}); }
  SUBCASE("a request has waited for long") { push(primary, {.id = kId, .waited_ms = 250}); }
  SUBCASE("a new term has begun") { primary.serve(2); }
  CHECK(aborted.has_value());
  commit();
  settle();
  CHECK_FALSE(has_succeeded(committed));
  CHECK(primary.entries().empty());
}

TEST_CASE_FIXTURE(Partition, "a transaction gets more time with each attempt") {
  open(2);
  push(primary, {.id = kId, .waited_ms = 999});
  CHECK((pushed == State::open));
  push(primary, {.id = kId, .waited_ms = 1000});
  CHECK((pushed == State::aborted));
}

TEST_CASE_FIXTURE(Partition, "the next primary serves only when it has read the intents and decisions") {
  prepare({TransactionStep::put("key", "new")});
  open();
  commit();
  settle();
  backup.disk.error = Errc::not_applied;
  backup.serve(2);
  CHECK_FALSE(backup.replica().is_serving());

  backup.disk.error = {};
  backup.disk.slow = true;
  step(backup, std::mem_fn(&PrimaryRole::load_ledger));
  CHECK_FALSE(backup.replica().is_serving());
  backup.disk.slow = false;
  backup.disk.complete_all();
  REQUIRE(backup.replica().is_serving());
  CHECK(backup.replica().statistics().entries == 1);
  push(backup, {.id = kId});
  CHECK((pushed == State::committed));
  apply(backup);
  CHECK(backup.value("key") == "new");
}

TEST_CASE_FIXTURE(Partition, "a joining node notes each key that an intent changes, in any order of the changes") {
  primary.replica().journal().open("watched", 7, {});
  primary.replica().note_written_keys(true);
  std::vector steps{TransactionStep::add("watched", 1), TransactionStep::read("read"), TransactionStep::add("plain", 1),
                    TransactionStep::add("watched", 1)};
  steps.back().member = 1;
  prepare(steps);
  settle();
  primary.noted_keys.clear();
  apply(primary);
  std::ranges::sort(primary.noted_keys);
  CHECK(primary.noted_keys == std::vector<std::string>{"plain", "watched"});
  CHECK(primary.value("watched") == "2");
}

TEST_CASE_FIXTURE(Partition, "a prepare that fails frees its keys") {
  primary.disk.slow = true;
  prepare({TransactionStep::put("key", "new", Precondition::present())});
  CHECK(primary.primary().ledger().intents().is_written("key"));
  primary.disk.complete_all();
  CHECK(vote == Errc::precondition_failed);
  CHECK(primary.primary().ledger().is_empty());
}

TEST_CASE_FIXTURE(Partition, "eviction leaves locked and reserved keys") {
  primary.put("locked", "old");
  primary.put("free", "old");
  prepare({TransactionStep::read("locked")});
  for (int pass = 0; pass < 5; ++pass)
    primary.evict();
  CHECK(primary.value("free") == "(none)");
  CHECK(primary.entries().size() == 3);
}

}  // namespace
}  // namespace dht::replica::ledger_test
