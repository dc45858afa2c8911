#include "serial_history.h"

#include <algorithm>
#include <array>
#include <string_view>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

std::string condition_text(const SerialStep& step) {
  switch (step.condition) {
    case Precondition::Kind::none:
      break;
    case Precondition::Kind::absent:
      return " if absent";
    case Precondition::Kind::present:
      return " if present";
    case Precondition::Kind::version:
      return fmt::format(" if version {}", step.expected_version);
    case Precondition::Kind::value:
      return fmt::format(" if {}", step.expected_value);
  }
  return "";
}

std::string sight_text(const StepSight& sight) {
  if (!sight.existed) return "";
  std::string text = *sight.existed ? "present" : "absent";
  if (sight.value) text = std::to_string(*sight.value);
  if (sight.version != 0) text += fmt::format(", then version {}", sight.version);
  if (sight.has_ttl == true) text += " with a TTL";
  if (sight.is_done == false) text += ", skipped";
  return " (" + text + ")";
}

std::string step_text(const SerialStep& step) {
  using enum TransactionStep::Action;
  constexpr std::array<std::string_view, 4> kActions{"read", "put", "erase", "add"};
  std::string text = fmt::format("{} {}", kActions.at(static_cast<std::size_t>(step.action)), letter_of(step.key));
  if (step.action == put || step.action == add) text += fmt::format(" {}", step.number);
  if (step.has_ttl) text += " with a TTL";
  text += condition_text(step);
  if (step.skips) text += " or skip";
  return text + sight_text(step.sight);
}

}  // namespace

bool has_write(const SerialSteps& steps) { return std::ranges::any_of(steps, &SerialStep::writes); }

std::string describe(const SerialOperation& operation) {
  const bool is_unknown = operation.outcome == Operation::Outcome::unknown;
  std::string text = fmt::format("{} to {}, {}:", in_seconds(operation.invoked),
                                 is_unknown ? "unknown" : in_seconds(operation.returned), operation.by);
  for (const SerialStep& step : operation.steps)
    text += " " + step_text(step) + ";";
  if (operation.outcome == Operation::Outcome::precondition_failed)
    text += fmt::format(" step {} fails", operation.failed_step);
  if (operation.outcome == Operation::Outcome::not_applied) text += " not applied";
  return text;
}

SerialHistory prefix_before(const SerialHistory& history, Instant end) {
  SerialHistory prefix;
  for (const SerialOperation& operation : history) {
    if (operation.invoked >= end) continue;
    SerialOperation& known = prefix.emplace_back(operation);
    if (operation.returned < end) continue;
    known.outcome = Operation::Outcome::unknown;
    for (SerialStep& step : known.steps)
      step.sight = {};
  }
  return prefix;
}

}  // namespace dht::testing::simulation
