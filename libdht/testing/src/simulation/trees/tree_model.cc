#include "tree_model.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace dht::testing::simulation {
namespace {

/// The last `most` elements, by their values and then by their names.
std::string highest_elements(const TreeEntry& entry, ValueType type, std::size_t most = SIZE_MAX) {
  std::vector<std::pair<std::int64_t, std::string>> ordered;
  for (const auto& [name, value] : entry.elements)
    ordered.emplace_back(value, name);
  std::ranges::sort(ordered);
  TreeElements elements;
  for (std::size_t i = ordered.size() - std::min(most, ordered.size()); i < ordered.size(); ++i)
    elements.emplace_back(ordered[i].second, std::to_string(ordered[i].first));
  return text_of(type, std::move(elements));
}

std::size_t put_elements(const TreeStep& step, TreeEntry& entry) {
  const std::size_t before = entry.elements.size();
  for (const std::string& name : step.names)
    entry.elements[name] = step.type == ValueType::set ? 0 : step.number;
  return entry.elements.size() - before;
}

std::size_t erase_elements(const TreeStep& step, TreeEntry& entry) {
  return std::erase_if(entry.elements, [&step](const auto& element) {
    return step.kind == TreeStep::Kind::shrink ? std::ranges::contains(step.names, element.first)
                                               : element.second <= step.number;
  });
}

/// Returns nullopt if the step needs a collection, and meets a string.
std::optional<std::string> apply_tree_step(const TreeStep& step, TreeState& state) {
  using enum TreeStep::Kind;
  TreeEntry& entry = state.entries.at(step.key);
  const bool is_edit = step.kind == find || (step.kind >= grow && step.kind <= erase_scores);
  if (entry.is_string && is_edit) return std::nullopt;
  const std::string existed = entry.exists() ? "1" : "0";
  switch (step.kind) {
    case read:
      return entry.is_string ? std::string(kPlainString) : highest_elements(entry, step.type);
    case size:
      return std::to_string(entry.elements.size());
    case find:
      return entry.elements.contains(step.names.front()) ? std::to_string(entry.elements.at(step.names.front())) : "";
    case highest:
      return highest_elements(entry, step.type, static_cast<std::size_t>(step.number));
    case grow:
      return std::to_string(put_elements(step, entry));
    case shrink:
    case erase_scores:
      return std::to_string(erase_elements(step, entry));
    case increment:
      return std::to_string(entry.elements[step.names.front()] += step.number);
    case erase:
      entry = {};
      return existed;
    case expire:
      entry.has_ttl = true;
      return existed;
    case copy:
      if (entry.exists()) state.entries.at(static_cast<std::size_t>(step.number)) = entry;
      return existed;
    case replace:
    case put_string:
      break;
  }
  entry = {.is_string = step.kind == put_string};
  put_elements(step, entry);
  return "OK";
}

TreeOutcome apply_tree_steps(const TreeOperation& operation, const TreeState& before) {
  TreeState state = before;
  std::vector<std::string> answers;
  for (const TreeStep& step : operation.steps) {
    std::optional<std::string> answer = apply_tree_step(step, state);
    if (!answer) return {before, std::string(kWrongTypeAnswer)};
    answers.push_back(*std::move(answer));
    if (TreeEntry& entry = state.entries.at(step.key); !entry.exists()) entry = {};
  }
  return {std::move(state), join_answers(answers)};
}

bool uses_tree_key(const TreeOperation& operation, std::size_t key) {
  return std::ranges::any_of(operation.steps, [key](const TreeStep& step) {
    return step.key == key || (step.kind == TreeStep::Kind::copy && std::cmp_equal(step.number, key));
  });
}

}  // namespace

std::vector<TreeOutcome> outcomes_of(const TreeOperation& operation, const TreeState& before) {
  std::vector<TreeState> states{before};
  for (std::size_t key = 0; key < kTreeKeys; ++key) {
    const TreeEntry& entry = before.entries.at(key);
    if (!entry.exists() || !(entry.has_ttl || operation.may_evict) || !uses_tree_key(operation, key)) continue;
    for (TreeState state : std::vector(states)) {
      state.entries.at(key) = {};
      states.push_back(std::move(state));
    }
  }
  std::vector<TreeOutcome> outcomes;
  for (const TreeState& state : states) {
    outcomes.push_back(apply_tree_steps(operation, state));
    if (operation.is_listing) outcomes.back().after = before;
  }
  return outcomes;
}

bool may_change(const TreeOperation& operation) noexcept {
  return std::ranges::any_of(operation.steps, [](const TreeStep& step) { return step.kind >= TreeStep::Kind::grow; });
}

std::string text_of(ValueType type, TreeElements elements) {
  if (type != ValueType::sorted_set) std::ranges::sort(elements);
  std::string text;
  for (const auto& [name, value] : elements)
    text += (text.empty() ? "" : " ") + (type == ValueType::set ? name : name + '=' + value);
  return '(' + text + ')';
}

std::string join_answers(const std::vector<std::string>& answers) { return fmt::to_string(fmt::join(answers, ", ")); }

std::string text_of(const TreeState& state) {
  std::vector<std::string> texts;
  for (const TreeEntry& entry : state.entries) {
    texts.push_back(entry.is_string ? std::string(kPlainString) : highest_elements(entry, ValueType::hash));
    if (entry.has_ttl) texts.back() += " with a TTL";
  }
  return '[' + join_answers(texts) + ']';
}

std::string text_of(const TreeOperation& operation) {
  constexpr std::array kNames{"read",         "size",  "find",   "highest", "grow",    "shrink",    "increment",
                              "erase_scores", "erase", "expire", "copy",    "replace", "put_string"};
  constexpr std::array kTypes{"string", "hash", "set", "sorted set"};
  std::vector<std::string> texts;
  for (const TreeStep& step : operation.steps) {
    texts.push_back(fmt::format("{}({} {}: {} {})", kNames.at(std::to_underlying(step.kind)),
                                kTypes.at(std::to_underlying(step.type)), step.key, fmt::join(step.names, " "),
                                step.number));
  }
  return (operation.is_listing ? "a listing to " : "") + join_answers(texts);
}

}  // namespace dht::testing::simulation
