#include "tree_draws.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

constexpr std::size_t kHighestScore = 30;
constexpr std::size_t kLongestTreeTtlMs = 200;

}  // namespace

TreeDraws::TreeDraws(bool for_redis, bool has_long_names, std::uint64_t seed)
    : for_redis_(for_redis), padding_(has_long_names ? 400 : 3), dice_(seed) {
  std::size_t type = dice_.below(3);
  for (Key& key : keys_) {
    key.type = static_cast<ValueType>(1 + type % 3);
    if (!for_redis) ++type;
  }
}

TreeOperation TreeDraws::draw() {
  std::size_t key = dice_.below(kTreeKeys);
  if (dice_.percent(20)) return {.steps = {draw_read(key, true)}};
  TreeOperation operation;
  add_write(key, operation.steps);
  for (std::size_t further = dice_.percent(50) ? 0 : dice_.between(1, 3); further > 0; --further) {
    if (dice_.percent(60)) key = dice_.below(kTreeKeys);
    if (dice_.percent(40)) {
      operation.steps.push_back(draw_read(key, !for_redis_ || further == 1));
    } else {
      add_write(key, operation.steps);
    }
  }
  return operation;
}

TreeStep TreeDraws::draw_read(std::size_t key, bool may_answer_elements) {
  using enum TreeStep::Kind;
  TreeStep step = step_on(key, dice_.percent(50) ? size : find);
  if (may_answer_elements && dice_.percent(60))
    step.kind = step.type == ValueType::sorted_set && dice_.percent(40) ? highest : read;
  if (step.kind == find) step.names = draw_names(1);
  if (step.kind == highest) step.number = draw_number(names_ / 2);
  return step;
}

TreeStep TreeDraws::draw_edit(std::size_t key) {
  using enum TreeStep::Kind;
  bool& grows = keys_.at(key).grows;
  if (dice_.percent(grows ? 15 : 35)) grows = !grows;
  TreeStep step = step_on(key, grows ? grow : shrink);
  step.number = draw_number(kHighestScore);
  if (step.type != ValueType::set && dice_.percent(20)) step.kind = increment;
  if (step.type == ValueType::sorted_set && step.kind == shrink && dice_.percent(40)) step.kind = erase_scores;
  if (step.kind != erase_scores) step.names = draw_names(step.kind == increment ? 1 : names_ * (grows ? 1 : 3));
  return step;
}

void TreeDraws::add_write(std::size_t key, std::vector<TreeStep>& steps) {
  using enum TreeStep::Kind;
  const std::size_t drawn =
      std::exchange(keys_.at(key).may_be_string, false) && dice_.percent(80) ? dice_.below(12) : dice_.below(100);
  if (drawn < 6) {
    steps.push_back(step_on(key, erase));
  } else if (drawn < 12 && for_redis_) {
    steps.push_back(step_on(key, copy));
    steps.back().number = static_cast<std::int64_t>((key + dice_.between(1, kTreeKeys - 1)) % kTreeKeys);
  } else if (drawn < 12) {
    steps.push_back({replace, key, keys_.at(key).type, draw_names(names_), draw_number(kHighestScore)});
  } else if (drawn < 16) {
    steps.push_back(step_on(key, put_string));
    if (for_redis_) steps.push_back(step_on(key, erase));
    keys_.at(key).may_be_string = !for_redis_;
  } else if (drawn < 34 && key == kExpiringTree) {
    steps.push_back({expire, key, keys_.at(key).type, {}, draw_number(kLongestTreeTtlMs)});
  } else {
    steps.push_back(draw_edit(key));
  }
}

/// The names differ in length, so that the pages do.
std::vector<std::string> TreeDraws::draw_names(std::size_t most) {
  std::vector<std::string> names;
  for (std::size_t draws = dice_.between(1, most); draws > 0; --draws) {
    const std::size_t number = dice_.below(names_);
    std::string name = fmt::format("n{}{}", number, std::string(number % 4 * padding_, 'x'));
    if (!std::ranges::contains(names, name)) names.push_back(std::move(name));
  }
  return names;
}

}  // namespace dht::testing::simulation
