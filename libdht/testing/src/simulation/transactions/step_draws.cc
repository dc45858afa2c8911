#include "step_draws.h"

#include <utility>

namespace dht::testing::simulation {
namespace {

/// The distance between the values of two puts. Sums of transfers stay below it, so values rarely repeat.
constexpr std::int64_t kValueSpacing = 1'000'000;

}  // namespace

SerialSteps StepDraws::draw(Theme theme, const Round& round) {
  const std::size_t drawn = dice_.below(100);
  if (drawn < (theme == Theme::renames ? 45 : 15)) return snapshot();
  if (drawn >= 85) return any_steps(round, 1);
  const std::size_t first = dice_.below(2);
  SerialSteps steps;
  if (theme == Theme::mix) return any_steps(round, dice_.between(1, 5));
  if (theme == Theme::transfers) steps = transfer(first, 1 - first);
  if (theme == Theme::write_skew) steps = skewed_write(round, first, 1 - first);
  if (theme == Theme::renames) steps = round.hints[0] ? rename(round, 0, 1) : rename(round, 1, 0);
  if (dice_.percent(50)) std::swap(steps.front(), steps.back());
  // Then both keys are at participants.
  if (dice_.percent(25)) steps.insert(steps.begin(), {.key = dice_.between(3, kSerialKeys - 1)});
  return steps;
}

/// A key may have several steps.
SerialSteps StepDraws::any_steps(const Round& round, std::size_t count) {
  using enum TransactionStep::Action;
  SerialSteps steps;
  while (steps.size() < count) {
    SerialStep& step = steps.emplace_back(SerialStep{.key = dice_.below(dice_.percent(30) ? 2 : kSerialKeys)});
    const std::size_t drawn = dice_.below(100);
    if (drawn < 30) step = new_value(step.key);
    if (drawn >= 30 && drawn < 45) step.action = erase;
    if (drawn >= 45 && drawn < 60) step = {.key = step.key, .action = add, .number = 1};
    if (dice_.percent(75)) continue;
    expect_hint(step, round);
    if (dice_.percent(20)) step.condition = Precondition::Kind::present;
    step.skips = dice_.percent(25);
  }
  return steps;
}

/// Always reads the first two keys.
SerialSteps StepDraws::snapshot() {
  SerialSteps steps;
  for (std::size_t key = 0; key < kSerialKeys; ++key) {
    if (key < 2 || dice_.percent(40)) steps.push_back({.key = key});
  }
  std::swap(steps.front(), steps[dice_.below(steps.size())]);
  return steps;
}

SerialSteps StepDraws::transfer(std::size_t from, std::size_t to) {
  const auto amount = static_cast<std::int64_t>(dice_.between(1, 999));
  return {{.key = from, .action = TransactionStep::Action::add, .number = -amount},
          {.key = to, .action = TransactionStep::Action::add, .number = amount}};
}

SerialSteps StepDraws::skewed_write(const Round& round, std::size_t checked, std::size_t written) {
  SerialStep check{.key = checked};
  if (dice_.percent(50)) expect_hint(check, round);
  return {check, new_value(written)};
}

SerialSteps StepDraws::rename(const Round& round, std::size_t from, std::size_t to) {
  SerialStep source{.key = from, .action = TransactionStep::Action::erase};
  expect_hint(source, round);
  SerialStep target = new_value(to);
  if (const auto& hint = round.hints.at(from)) target.number = hint->value;
  return {source, target};
}

SerialStep StepDraws::new_value(std::size_t key) {
  return {.key = key,
          .action = TransactionStep::Action::put,
          .number = ++values_ * kValueSpacing,
          .has_ttl = key == kExpiringKey && dice_.percent(60)};
}

void StepDraws::expect_hint(SerialStep& step, const Round& round) {
  const std::optional<Round::Hint>& hint = round.hints.at(step.key);
  if (!hint) {
    step.condition = Precondition::Kind::absent;
    return;
  }
  step.condition = hint->version != 0 && dice_.percent(50) ? Precondition::Kind::version : Precondition::Kind::value;
  step.expected_value = hint->value;
  step.expected_version = hint->version;
}

}  // namespace dht::testing::simulation
