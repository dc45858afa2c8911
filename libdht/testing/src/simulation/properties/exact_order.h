// ExactOrder: operations are linearizable, and answer as a model does. They come in *rounds*: those of one round are in
// flight together, and the next round begins after their answers. An operation of unknown outcome is applied once or
// never, at any later time.
//
// The model has the functions `outcomes_of(call, value)`, `may_change(call)`, and `text_of` for both types.
//
// Thread rule: one object, one thread.
#pragma once

#include <compare>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace dht::testing::simulation {

template <typename Call>
struct Answered {
  Call edit{};
  std::optional<std::string> answer{};  ///< nullopt if the outcome is unknown
};

template <typename Call, typename Model>
class ExactOrder {
 public:
  /// Takes a round, without the operations that were not applied. Returns why no order of them explains the answers.
  /// After that the object is of no use.
  std::optional<std::string> observe(const std::vector<Answered<Call>>& round);
  /// The cost of `observe` grows with the factorial of this number.
  std::size_t unknown_outcomes() const noexcept { return unknown_.size(); }

 private:
  struct State {
    Model value{};
    unsigned applied = 0;   ///< a bit for each of `unknown_`
    unsigned answered = 0;  ///< a bit for each answer of the present round

    auto operator<=>(const State&) const = default;  // NOLINT(modernize-use-nullptr): a false positive
  };

  std::vector<State> successors(const State& state, const std::vector<Answered<Call>>& known) const;
  std::string explain(const std::vector<Answered<Call>>& known) const;

  std::set<State> possible_{State{{}, 0, 0}};
  std::vector<Call> unknown_;
};

template <typename Call, typename Model>
std::optional<std::string> ExactOrder<Call, Model>::observe(const std::vector<Answered<Call>>& round) {
  std::vector<Answered<Call>> known;
  for (const Answered<Call>& one : round) {
    if (one.answer) known.push_back(one);
    if (!one.answer && may_change(one.edit)) unknown_.push_back(one.edit);
  }
  std::set<State> after;
  std::set<State> seen;
  std::vector<State> open(possible_.begin(), possible_.end());
  while (!open.empty()) {
    const State state = std::move(open.back());
    open.pop_back();
    // An operation of unknown outcome that comes after all answers is tried in the next round.
    if (state.answered + 1 == 1U << known.size()) {
      after.insert({state.value, state.applied});
      continue;
    }
    for (State& next : successors(state, known)) {
      if (seen.insert(next).second) open.push_back(std::move(next));
    }
  }
  if (after.empty()) return explain(known);
  possible_ = std::move(after);
  return std::nullopt;
}

template <typename Call, typename Model>
auto ExactOrder<Call, Model>::successors(const State& state, const std::vector<Answered<Call>>& known) const
    -> std::vector<State> {
  std::vector<State> next;
  for (std::size_t i = 0; i < known.size(); ++i) {
    if ((state.answered & 1U << i) != 0) continue;
    for (auto& outcome : outcomes_of(known[i].edit, state.value)) {
      if (outcome.answer == known[i].answer)
        next.push_back({std::move(outcome.after), state.applied, state.answered | 1U << i});
    }
  }
  for (std::size_t i = 0; i < unknown_.size(); ++i) {
    if ((state.applied & 1U << i) != 0) continue;
    for (auto& outcome : outcomes_of(unknown_[i], state.value)) {
      if (outcome.after != state.value)
        next.push_back({std::move(outcome.after), state.applied | 1U << i, state.answered});
    }
  }
  return next;
}

template <typename Call, typename Model>
std::string ExactOrder<Call, Model>::explain(const std::vector<Answered<Call>>& known) const {
  std::vector<std::string> answers;
  for (const Answered<Call>& one : known)
    answers.push_back(text_of(one.edit) + " -> " + *one.answer);
  std::set<std::string> values;
  for (const State& state : possible_)
    values.insert(text_of(state.value));
  std::string text =
      fmt::format("no order explains {}, after the value {}", fmt::join(answers, " and "), fmt::join(values, " or "));
  for (const Call& edit : unknown_)
    text += fmt::format("; the outcome of {} is unknown", text_of(edit));
  return text;
}

}  // namespace dht::testing::simulation
