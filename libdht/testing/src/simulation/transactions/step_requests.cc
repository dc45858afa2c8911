#include "step_requests.h"

#include <charconv>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>

namespace dht::testing::simulation {
namespace {

/// A text that is no integer gives a number that no client writes.
std::int64_t integer_in(std::string_view text) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? number : INT64_MIN;
}

/// `texts` keeps the bytes to which the result refers.
TransactionStep table_step(const SerialStep& step, const Round& round, Ttl ttl, std::deque<std::string>& texts) {
  TransactionStep result{
      .action = step.action,
      .key = round.keys.at(step.key),
      .condition = {.kind = step.condition},
      .skips = step.skips,
      .returns = step.writes() ? TransactionStep::Returns::value_before : TransactionStep::Returns::value_after};
  if (step.action == TransactionStep::Action::put) result.value = texts.emplace_back(std::to_string(step.number));
  if (step.action == TransactionStep::Action::add) result.amount = step.number;
  if (step.condition == Precondition::Kind::version) result.condition.version = step.expected_version;
  if (step.condition == Precondition::Kind::value)
    result.condition.value = texts.emplace_back(std::to_string(step.expected_value));
  if (step.has_ttl) result.ttl = ttl;
  return result;
}

StepAnswer answer_of(std::error_code error, const TransactionResult& result) {
  StepAnswer answer{.error = error, .failed_step = result.failed_step};
  for (const StepResult& step : result.steps) {
    StepSight& sight = answer.sights.emplace_back(StepSight{
        .existed = step.existed, .version = step.version, .has_ttl = step.ttl.has_value(), .is_done = step.is_done});
    if (step.value) sight.value = integer_in(step.value->view());
  }
  return answer;
}

bool is_plain(const TransactionStep& step) {
  if (step.action == TransactionStep::Action::read) return step.condition.kind == Precondition::Kind::none;
  return step.action != TransactionStep::Action::add && !step.skips;
}

OperationId send_plain(Table& table, const TransactionStep& step, std::chrono::milliseconds deadline,
                       Function<void(StepAnswer)> handler) {
  if (step.action == TransactionStep::Action::read) {
    return table.get(step.key, {.deadline = deadline},
                     [handler = std::move(handler)](std::error_code error, const std::optional<Entry>& entry) mutable {
                       handler(error ? StepAnswer{.error = error} : StepAnswer{.sights = {sight_of(entry)}});
                     });
  }
  const WriteOptions options{.deadline = deadline, .precondition = step.condition, .ttl = step.ttl};
  WriteHandler on_written = [handler = std::move(handler)](std::error_code error, WriteResult result) mutable {
    const StepSight sight{.existed = result.existed, .version = result.version};
    handler(error ? StepAnswer{.error = error, .failed_step = 0} : StepAnswer{.sights = {sight}});
  };
  if (step.action == TransactionStep::Action::put)
    return table.put(step.key, step.value, options, std::move(on_written));
  return table.erase(step.key, options, std::move(on_written));
}

}  // namespace

OperationId send_steps(Table& table, const Round& round, const SerialSteps& steps, const StepRequestOptions& options,
                       Function<void(StepAnswer)> handler) {
  std::deque<std::string> texts;
  std::vector<TransactionStep> sent;
  for (const SerialStep& step : steps)
    sent.push_back(table_step(step, round, options.ttl, texts));
  if (sent.size() == 1 && is_plain(sent.front()))
    return send_plain(table, sent.front(), options.deadline, std::move(handler));
  return table.transact(sent, {.deadline = options.deadline},
                        [handler = std::move(handler)](std::error_code error, const TransactionResult& result) mutable {
                          handler(answer_of(error, result));
                        });
}

StepSight sight_of(const std::optional<Entry>& entry) {
  if (!entry) return {.existed = false};
  return {.existed = true,
          .value = integer_in(entry->value.view()),
          .version = entry->version,
          .has_ttl = entry->ttl.has_value()};
}

}  // namespace dht::testing::simulation
