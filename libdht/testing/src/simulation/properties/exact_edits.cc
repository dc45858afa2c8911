#include "exact_edits.h"

#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace dht::testing::simulation {

std::optional<std::string> ExactEdits::observe(const std::vector<AnsweredEdit>& round) {
  std::vector<AnsweredEdit> known;
  for (const AnsweredEdit& one : round) {
    if (one.answer) known.push_back(one);
    if (!one.answer && may_change(one.edit)) unknown_.push_back(one.edit);
  }
  std::set<State> after;
  std::set<State> seen;
  std::vector<State> open(possible_.begin(), possible_.end());
  while (!open.empty()) {
    const State state = std::move(open.back());
    open.pop_back();
    // An edit of unknown outcome that comes after all answers is tried in the next round.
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

std::vector<ExactEdits::State> ExactEdits::successors(const State& state,
                                                      const std::vector<AnsweredEdit>& known) const {
  std::vector<State> next;
  for (std::size_t i = 0; i < known.size(); ++i) {
    if ((state.answered & 1U << i) != 0) continue;
    for (ModelOutcome& outcome : outcomes_of(known[i].edit, state.value)) {
      if (outcome.answer == known[i].answer)
        next.push_back({std::move(outcome.after), state.applied, state.answered | 1U << i});
    }
  }
  for (std::size_t i = 0; i < unknown_.size(); ++i) {
    if ((state.applied & 1U << i) != 0) continue;
    for (ModelOutcome& outcome : outcomes_of(unknown_[i], state.value)) {
      if (outcome.after != state.value)
        next.push_back({std::move(outcome.after), state.applied | 1U << i, state.answered});
    }
  }
  return next;
}

std::string ExactEdits::explain(const std::vector<AnsweredEdit>& known) const {
  std::vector<std::string> answers;
  for (const AnsweredEdit& one : known)
    answers.push_back(text_of(one.edit) + " -> " + *one.answer);
  std::set<std::string> values;
  for (const State& state : possible_)
    values.insert(text_of(state.value));
  std::string text =
      fmt::format("no order explains {}, after the value {}", fmt::join(answers, " and "), fmt::join(values, " or "));
  for (const ModelEdit& edit : unknown_)
    text += fmt::format("; the outcome of {} is unknown", text_of(edit));
  return text;
}

}  // namespace dht::testing::simulation
