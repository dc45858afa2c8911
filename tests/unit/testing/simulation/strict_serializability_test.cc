// check_strict_serializability: the anomalies that it must reject, and the lawful histories that resemble them.
#include "simulation/transactions/strict_serializability.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <doctest/doctest.h>

namespace dht::testing::simulation::serial_tests {
namespace {

using Action = TransactionStep::Action;
using Condition = Precondition::Kind;
constexpr std::size_t kA = 0;
constexpr std::size_t kB = 1;
constexpr std::nullopt_t kAbsent = std::nullopt;

SerialStep reads(std::size_t key, std::optional<std::int64_t> value, Version version = 0) {
  return {.key = key, .sight = {.existed = value.has_value(), .value = value, .version = version}};
}
SerialStep puts(std::size_t key, std::int64_t value, Version version = 0) {
  return {.key = key, .action = Action::put, .number = value, .sight = {.version = version}};
}
SerialStep erases(std::size_t key) { return {.key = key, .action = Action::erase}; }
SerialStep adds(std::size_t key, std::int64_t amount, std::optional<std::int64_t> before = std::nullopt) {
  return {.key = key, .action = Action::add, .number = amount, .sight = {.value = before}};
}
SerialStep only_if(Condition condition, SerialStep step, std::int64_t expected = 0) {
  step.condition = condition;
  step.expected_value = expected;
  step.expected_version = static_cast<Version>(expected);
  return step;
}

Instant second(int number) { return Instant{std::chrono::seconds(number)}; }
SerialOperation done(int from, int to, SerialSteps steps) {
  return {
      .steps = std::move(steps), .outcome = Operation::Outcome::done, .invoked = second(from), .returned = second(to)};
}
SerialOperation ending(Operation::Outcome outcome, int from, int to, SerialSteps steps, std::size_t failed_step = 0) {
  SerialOperation operation = done(from, to, std::move(steps));
  operation.outcome = outcome;
  operation.failed_step = failed_step;
  return operation;
}
SerialOperation unknown(int from, SerialSteps steps) {
  return ending(Operation::Outcome::unknown, from, from + 1, std::move(steps));
}
SerialOperation fails(int from, int to, SerialSteps steps, std::size_t step) {
  return ending(Operation::Outcome::precondition_failed, from, to, std::move(steps), step);
}

bool is_accepted(const SerialHistory& history) {
  const SerialJudgement judgement = check_strict_serializability(history);
  REQUIRE_FALSE(judgement.is_undecided);
  return !judgement.is_violated;
}

TEST_CASE("a snapshot sees a concurrent transaction whole, or not at all") {
  const SerialOperation write = done(1, 9, {puts(kA, 1), puts(kB, 1)});
  CHECK(is_accepted({write, done(2, 3, {reads(kA, 1), reads(kB, 1)})}));
  CHECK(is_accepted({write, done(2, 3, {reads(kA, kAbsent), reads(kB, kAbsent)})}));
  CHECK_FALSE(is_accepted({write, done(2, 3, {reads(kA, 1), reads(kB, kAbsent)})}));
}

TEST_CASE("plain gets see the keys of a transaction change at one moment") {
  const SerialOperation write = done(1, 9, {puts(kA, 1), puts(kB, 1)});
  CHECK(is_accepted({write, done(2, 3, {reads(kB, kAbsent)}), done(4, 5, {reads(kA, 1)})}));
  CHECK_FALSE(is_accepted({write, done(2, 3, {reads(kA, 1)}), done(4, 5, {reads(kB, kAbsent)})}));
}

TEST_CASE("a serial order that contradicts real time is rejected") {
  CHECK_FALSE(is_accepted({done(1, 2, {puts(kA, 1), puts(kB, 1)}), done(3, 4, {reads(kB, kAbsent)})}));
  CHECK_FALSE(is_accepted({done(1, 2, {reads(kA, 1)}), done(3, 4, {puts(kA, 1)})}));
  // The writes share no key, so only real time orders them.
  CHECK_FALSE(is_accepted(
      {done(2, 3, {puts(kA, 1)}), done(4, 5, {puts(kB, 1)}), done(1, 6, {reads(kA, kAbsent), reads(kB, 1)})}));
}

TEST_CASE("write skew is rejected") {
  const SerialOperation first = done(1, 2, {reads(kA, kAbsent), puts(kB, 1)});
  CHECK(is_accepted({first, done(1, 2, {reads(kB, 1), puts(kA, 2)})}));
  CHECK_FALSE(is_accepted({first, done(1, 2, {reads(kB, kAbsent), puts(kA, 2)})}));
  CHECK_FALSE(is_accepted({first, done(1, 2, {only_if(Condition::absent, {.key = kB}), puts(kA, 2)})}));
}

TEST_CASE("a lost update, mixed writes and a long fork are rejected") {
  const SerialOperation setup = done(1, 2, {puts(kA, 10)});
  CHECK(is_accepted({setup, done(3, 4, {adds(kA, 1, 12)}), done(3, 4, {adds(kA, 2, 10)})}));
  CHECK_FALSE(is_accepted({setup, done(3, 4, {adds(kA, 1, 10)}), done(3, 4, {adds(kA, 2, 10)})}));
  CHECK_FALSE(is_accepted({done(1, 2, {puts(kA, 1), puts(kB, 1)}), done(1, 2, {puts(kA, 2), puts(kB, 2)}),
                           done(3, 4, {reads(kA, 1), reads(kB, 2)})}));
  CHECK_FALSE(
      is_accepted({done(1, 2, {puts(kA, 1)}), done(1, 2, {puts(kB, 1)}), done(1, 2, {reads(kA, 1), reads(kB, kAbsent)}),
                   done(1, 2, {reads(kA, kAbsent), reads(kB, 1)})}));
}

TEST_CASE("a value that is renamed back and forth is seen exactly once") {
  const auto with_snapshot = [](std::optional<std::int64_t> a, std::optional<std::int64_t> b) {
    return SerialHistory{done(1, 2, {puts(kA, 7)}), done(4, 5, {erases(kA), puts(kB, 7)}),
                         done(6, 7, {erases(kB), puts(kA, 7)}), done(3, 8, {reads(kA, a), reads(kB, b)})};
  };
  CHECK(is_accepted(with_snapshot(7, kAbsent)));
  CHECK(is_accepted(with_snapshot(kAbsent, 7)));
  CHECK_FALSE(is_accepted(with_snapshot(kAbsent, kAbsent)));
  CHECK_FALSE(is_accepted(with_snapshot(7, 7)));
}

TEST_CASE("a transaction of unknown outcome is applied late or never, but whole and once") {
  const SerialOperation transfer = unknown(3, {adds(kA, -5), adds(kB, 5)});
  const SerialOperation nothing = done(6, 7, {reads(kA, kAbsent), reads(kB, kAbsent)});
  CHECK(is_accepted({transfer, nothing}));
  CHECK(is_accepted({transfer, nothing, done(8, 9, {reads(kA, -5), reads(kB, 5)})}));
  CHECK_FALSE(is_accepted({transfer, done(4, 5, {reads(kA, -5)}), nothing}));
  CHECK_FALSE(is_accepted({transfer, done(8, 9, {reads(kA, -5), reads(kB, kAbsent)})}));
  CHECK_FALSE(is_accepted({transfer, done(8, 9, {reads(kA, -10), reads(kB, 10)})}));
  CHECK_FALSE(is_accepted({transfer, done(1, 2, {reads(kB, 5)})}));
}

TEST_CASE("a refused or failed transaction has no effect") {
  const SerialOperation later = done(3, 4, {reads(kA, 1)});
  CHECK_FALSE(is_accepted({ending(Operation::Outcome::not_applied, 1, 2, {puts(kA, 1)}), later}));
  CHECK_FALSE(is_accepted({fails(1, 2, {puts(kA, 1), only_if(Condition::present, erases(kB))}, 1), later}));
  CHECK_FALSE(is_accepted({unknown(1, {puts(kA, 1), only_if(Condition::present, erases(kB))}), later}));
}

TEST_CASE("the step that fails has a false condition at some moment, and need not be the first such step") {
  const SerialSteps steps{only_if(Condition::present, erases(kA)), only_if(Condition::value, erases(kB), 1)};
  CHECK(is_accepted({fails(3, 4, steps, 1)}));
  CHECK(is_accepted({done(1, 3, {puts(kB, 1)}), fails(2, 4, steps, 1)}));
  CHECK_FALSE(is_accepted({done(1, 2, {puts(kB, 1)}), fails(3, 4, steps, 1)}));
}

TEST_CASE("a step is skipped exactly if its condition is false") {
  SerialStep skipped = only_if(Condition::present, puts(kA, 2));
  skipped.skips = true;
  skipped.sight.is_done = false;
  CHECK(is_accepted({done(3, 4, {skipped, puts(kB, 2)}), done(5, 6, {reads(kA, kAbsent), reads(kB, 2)})}));
  CHECK_FALSE(is_accepted({done(1, 2, {puts(kA, 1)}), done(3, 4, {skipped})}));
}

TEST_CASE("an entry keeps its version, and a key's versions grow") {
  const SerialOperation first = done(1, 2, {puts(kA, 1, 10)});
  CHECK(is_accepted({first, done(3, 4, {only_if(Condition::version, puts(kA, 2, 11), 10), puts(kA, 3, 11)})}));
  CHECK_FALSE(is_accepted({first, done(3, 4, {reads(kA, 1, 11)})}));
  CHECK_FALSE(is_accepted({first, done(3, 4, {erases(kA)}), done(5, 6, {puts(kA, 2, 10)})}));
  CHECK_FALSE(
      is_accepted({first, done(3, 4, {puts(kA, 1)}), done(5, 6, {only_if(Condition::version, erases(kA), 10)})}));
}

TEST_CASE("only an entry with a TTL expires, and it does not come back") {
  SerialStep expiring = puts(kA, 1);
  expiring.has_ttl = true;
  const SerialOperation gone = done(3, 4, {reads(kA, kAbsent)});
  CHECK(is_accepted({done(1, 2, {expiring}), gone}));
  CHECK_FALSE(is_accepted({done(1, 2, {puts(kA, 1)}), gone}));
  CHECK_FALSE(is_accepted({done(1, 2, {expiring}), gone, done(5, 6, {reads(kA, 1)})}));
}

TEST_CASE("a prefix excuses only the answers after its end") {
  const SerialHistory history{done(1, 9, {puts(kA, 1), puts(kB, 1)}), done(2, 3, {reads(kA, 1)}),
                              done(4, 5, {reads(kB, kAbsent)})};
  CHECK(is_accepted(prefix_before(history, second(5))));
  CHECK_FALSE(is_accepted(prefix_before(history, second(6))));
}

TEST_CASE("a violation names the operation that cannot follow, and a search at its limit is undecided") {
  SerialHistory history{done(1, 2, {puts(kA, 1)}), done(3, 4, {reads(kA, 2)})};
  const std::string explanation = check_strict_serializability(history).explanation;
  CHECK(explanation.find("Then a is 1") != std::string::npos);
  CHECK(explanation.ends_with("read a (2);\n"));
  for (int i = 1; i <= 8; ++i)
    history.push_back(unknown(1, {puts(kB, i)}));
  const SerialJudgement limited = check_strict_serializability(history, 10);
  CHECK(limited.is_undecided);
  CHECK_FALSE(limited.is_violated);
}

}  // namespace
}  // namespace dht::testing::simulation::serial_tests
