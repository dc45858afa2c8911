// Findings: what a simulation has found to be wrong. Only the first finding is kept, since it may have caused the
// others. But a wrong answer replaces a stall, because it explains more.
//
// Thread rule: one object, one thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <dht/testing/simulation.h>

namespace dht::testing::simulation {

struct Finding {
  Ending ending = Ending::wrong_answer;
  std::string property{};
  std::string reason{};
  std::string detail{};
};

class Findings {
 public:
  bool empty() const noexcept { return !first_.has_value(); }
  bool has_stall_only() const noexcept { return first_ && first_->ending == Ending::stall; }
  const std::optional<Finding>& first() const noexcept { return first_; }

  void add(Finding finding) {
    const bool explains_more = has_stall_only() && finding.ending == Ending::wrong_answer;
    if (!first_ || explains_more) first_ = std::move(finding);
  }
  /// Adds a `wrong_answer`, if `reason` is set.
  void add(std::string_view property, std::optional<std::string> reason) {
    if (reason) add({Ending::wrong_answer, std::string(property), std::move(*reason), {}});
  }

  /// A report with the first finding, if there is one, and nothing else.
  SimulationReport report() const {
    if (!first_) return {};
    return {.ending = first_->ending, .property = first_->property, .reason = first_->reason, .detail = first_->detail};
  }

 private:
  std::optional<Finding> first_;
};

}  // namespace dht::testing::simulation
