#include "serial_model.h"

#include <algorithm>
#include <cstddef>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

bool condition_holds(const SerialStep& step, const SerialCell& cell) {
  switch (step.condition) {
    case Precondition::Kind::none:
      return true;
    case Precondition::Kind::absent:
      return !cell.exists;
    case Precondition::Kind::present:
      return cell.exists;
    case Precondition::Kind::version:
      return cell.exists && cell.version == step.expected_version;
    case Precondition::Kind::value:
      return cell.exists && cell.value == step.expected_value;
  }
  return false;
}

/// `floor` is that of the whole transaction, because two of its steps may give a key the same version.
SerialCell cell_after(const SerialStep& step, const SerialCell& cell, Version floor) {
  using enum TransactionStep::Action;
  if (step.action == put) return {.exists = true, .has_ttl = step.has_ttl, .value = step.number, .floor = floor};
  if (step.action == add)
    return {.exists = true, .has_ttl = cell.has_ttl, .value = cell.value + step.number, .floor = floor};
  return step.action == erase ? SerialCell{.floor = floor} : cell;
}

bool fits_before(const StepSight& sight, const SerialCell& cell) {
  return sight.existed.value_or(cell.exists) == cell.exists && sight.value.value_or(cell.value) == cell.value;
}

bool fits_after(const StepSight& sight, const SerialCell& cell) {
  if (sight.has_ttl.value_or(cell.has_ttl) != cell.has_ttl) return false;
  if (sight.version == 0) return true;
  return cell.exists && (cell.version == 0 ? sight.version > cell.floor : sight.version == cell.version);
}

}  // namespace

SerialCell emptied(const SerialCell& cell) { return {.floor = std::max(cell.floor, cell.version)}; }

std::optional<SerialState> state_after(const SerialState& state, const SerialOperation& operation) {
  const bool has_failed = operation.outcome == Operation::Outcome::precondition_failed;
  SerialState next = state;
  for (std::size_t i = 0; i < operation.steps.size(); ++i) {
    const SerialStep& step = operation.steps[i];
    SerialCell& cell = next.at(step.key);
    const bool holds = condition_holds(step, cell);
    if (has_failed && i == operation.failed_step) return holds || step.skips ? std::nullopt : std::optional(state);
    if (!holds && !step.skips && !has_failed) return std::nullopt;
    if (step.sight.is_done.value_or(holds) != holds || !fits_before(step.sight, cell)) return std::nullopt;
    if (holds) cell = cell_after(step, cell, emptied(state.at(step.key)).floor);
    if (!fits_after(step.sight, cell)) return std::nullopt;
    if (step.sight.version != 0) cell.version = step.sight.version;
  }
  return has_failed ? std::nullopt : std::optional(next);
}

std::string describe(const SerialState& state) {
  std::string text;
  for (std::size_t key = 0; key < state.size(); ++key) {
    const SerialCell& cell = state.at(key);
    text += fmt::format("{}{} is {}", key == 0 ? "" : ", ", letter_of(key),
                        cell.exists ? std::to_string(cell.value) : "absent");
    if (cell.version != 0) text += fmt::format(" (version {})", cell.version);
  }
  return text;
}

}  // namespace dht::testing::simulation
