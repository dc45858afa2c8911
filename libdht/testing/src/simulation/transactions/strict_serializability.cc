#include "strict_serializability.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "serial_model.h"

namespace dht::testing::simulation {
namespace {

class SerialSearch {
 public:
  SerialSearch(const SerialHistory& history, std::size_t max_configurations) : max_configurations_(max_configurations) {
    for (const SerialOperation& operation : history) {
      const bool tells_nothing = operation.outcome == Operation::Outcome::not_applied ||
                                 (operation.outcome == Operation::Outcome::unknown && !has_write(operation.steps));
      if (!tells_nothing) operations_.push_back(&operation);
    }
    std::ranges::stable_sort(operations_, {}, &SerialOperation::invoked);
    is_placed_.resize(operations_.size());
  }

  SerialJudgement run() {
    if (can_complete({})) return {};
    if (dead_ends_.size() >= max_configurations_) return {.is_undecided = true};
    return {.is_violated = true, .explanation = explanation()};
  }

 private:
  using Indexes = std::vector<std::size_t>;

  bool is_known(std::size_t i) const { return operations_[i]->outcome != Operation::Outcome::unknown; }

  /// The operations that real time allows to come next, those of unknown outcome last. Empty if all known ones are
  /// placed.
  Indexes candidates() const {
    Indexes found;
    Instant first_return = Operation::kNever;
    for (std::size_t i = 0; i < operations_.size() && operations_[i]->invoked <= first_return; ++i) {
      if (is_placed_[i]) continue;
      found.push_back(i);
      if (is_known(i)) first_return = std::min(first_return, operations_[i]->returned);
    }
    if (first_return == Operation::kNever) return {};
    std::stable_partition(found.begin(), found.end(), [this](std::size_t i) { return is_known(i); });
    return found;
  }

  // NOLINTBEGIN(misc-no-recursion): each level places an operation or expires an entry, and histories are short
  bool can_complete(const SerialState& state) {
    const Indexes next = candidates();
    if (next.empty()) return true;
    if (dead_ends_.size() >= max_configurations_ || dead_ends_.contains({is_placed_, state})) return false;
    if (can_continue(state, next)) return true;
    dead_ends_.emplace(is_placed_, state);
    note_dead_end(state, next);
    return false;
  }

  bool can_continue(const SerialState& state, const Indexes& next) {
    // An operation that cannot change anything loses nothing by coming first, so it needs no alternative.
    for (const std::size_t i : next) {
      const SerialOperation& operation = *operations_[i];
      const bool is_passive =
          !has_write(operation.steps) || operation.outcome == Operation::Outcome::precondition_failed;
      if (is_passive && state_after(state, operation) == state) return can_complete_after(i, state);
    }
    for (const std::size_t i : next) {
      const std::optional<SerialState> after = state_after(state, *operations_[i]);
      if (after && can_complete_after(i, *after)) return true;
    }
    for (std::size_t key = 0; key < kSerialKeys; ++key) {
      if (!state.at(key).has_ttl) continue;
      SerialState expired = state;
      expired.at(key) = emptied(state.at(key));
      if (can_complete(expired)) return true;
    }
    return false;
  }

  bool can_complete_after(std::size_t i, const SerialState& state) {
    is_placed_[i] = true;
    order_.push_back(i);
    if (can_complete(state)) return true;
    order_.pop_back();
    is_placed_[i] = false;
    return false;
  }
  // NOLINTEND(misc-no-recursion)

  void note_dead_end(const SerialState& state, const Indexes& next) {
    const auto known = std::ranges::count_if(order_, [this](std::size_t i) { return is_known(i); });
    if (known > furthest_.known) furthest_ = {known, order_, state, next};
  }

  std::string explanation() const {
    std::string text = "The longest valid order:\n";
    for (const std::size_t i : furthest_.order)
      text += "  " + describe(*operations_[i]) + "\n";
    text += "Then " + describe(furthest_.state) + ". None of these can follow:\n";
    for (const std::size_t i : furthest_.next)
      text += "  " + describe(*operations_[i]) + "\n";
    return text;
  }

  struct DeadEnd {
    std::ptrdiff_t known = -1;  ///< how many operations of `order` have a known outcome
    Indexes order{};
    SerialState state{};
    Indexes next{};
  };

  const std::size_t max_configurations_;
  std::vector<const SerialOperation*> operations_;  ///< by the time of their invocation
  std::vector<bool> is_placed_;
  Indexes order_;
  std::set<std::pair<std::vector<bool>, SerialState>> dead_ends_;
  DeadEnd furthest_;
};

}  // namespace

SerialJudgement check_strict_serializability(const SerialHistory& history, std::size_t max_configurations) {
  return SerialSearch(history, max_configurations).run();
}

}  // namespace dht::testing::simulation
