// ExactEdits: the edits of one key are linearizable, and answer as the model does. The edits come in *rounds*: those of
// one round are in flight together, and the next round begins after their answers. An edit of unknown outcome is
// applied once or never, at any later time.
//
// Thread rule: one object, one thread.
#pragma once

#include <compare>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "edit_model.h"

namespace dht::testing::simulation {

struct AnsweredEdit {
  ModelEdit edit{};
  std::optional<std::string> answer{};  ///< nullopt if the outcome is unknown
};

class ExactEdits {
 public:
  /// Takes a round, without the edits that were not applied. Returns why no order of the edits explains the answers.
  /// After that the object is of no use.
  std::optional<std::string> observe(const std::vector<AnsweredEdit>& round);
  /// The cost of `observe` grows with the factorial of this number.
  std::size_t unknown_outcomes() const noexcept { return unknown_.size(); }

 private:
  struct State {
    ModelValue value{};
    unsigned applied = 0;   ///< a bit for each of `unknown_`
    unsigned answered = 0;  ///< a bit for each answer of the present round

    auto operator<=>(const State&) const = default;  // NOLINT(modernize-use-nullptr): a false positive
  };

  std::vector<State> successors(const State& state, const std::vector<AnsweredEdit>& known) const;
  std::string explain(const std::vector<AnsweredEdit>& known) const;

  std::set<State> possible_{State{{}, 0, 0}};
  std::vector<ModelEdit> unknown_;
};

}  // namespace dht::testing::simulation
