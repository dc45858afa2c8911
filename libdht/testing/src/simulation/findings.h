// Findings: what a simulation has found to be wrong. Only the first finding is kept, since it may have caused the
// others. But a wrong answer replaces a stall, because it explains more. An excuse without its cause is a finding, too
// (excuses.h).
//
// Thread rule: one object, one thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <dht/testing/simulation.h>

#include "excuses.h"
#include "trees/tree_coverage.h"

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

  void record(Cause cause) { excuses_.record(cause); }
  bool has(Cause cause) const { return excuses_.has(cause); }
  /// Call this wherever a check is waived. Adds a `wrong_answer` if the causes of `excuse` are not recorded yet.
  void excuse(Excuse excuse) { add("excuses have causes", excuses_.use(excuse)); }

  TreeCoverage& trees() noexcept { return trees_; }

  /// A report with the first finding, if there is one, the excuses, and the cases that were reached.
  SimulationReport report() const {
    if (!first_) return {.excuses = excuses_.used(), .tree_cases = trees_.by_name()};
    return {.ending = first_->ending,
            .property = first_->property,
            .reason = first_->reason,
            .detail = first_->detail,
            .excuses = excuses_.used(),
            .tree_cases = trees_.by_name()};
  }

 private:
  std::optional<Finding> first_;
  Excuses excuses_;
  TreeCoverage trees_;
};

}  // namespace dht::testing::simulation
