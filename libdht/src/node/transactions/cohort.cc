#include "node/transactions/cohort.h"

#include <algorithm>

#include "model/transaction_run.h"
#include "node/session/table/partition_table.h"
#include "table/time_budget.h"

namespace dht::node {
namespace {

bool may_fail(const TransactionStep& step) noexcept {
  if (step.action == TransactionStep::Action::add) return true;
  return !step.skips &&
         (step.condition.kind != Precondition::Kind::none || step.action == TransactionStep::Action::edit ||
          step.returns == TransactionStep::Returns::string_before);
}

}  // namespace

std::size_t expected_bytes_of(std::span<const TransactionStep> steps, const base::Flow* flow) noexcept {
  const std::size_t sent = base::size_of_steps(steps).bytes();
  if (std::ranges::none_of(steps, base::may_return_value)) return sent;
  const std::int64_t usual = flow != nullptr ? flow->estimate_bytes.load() : base::Flow::kUnknown;
  return std::max(sent, usual == base::Flow::kUnknown ? kMostCohortBytes : static_cast<std::size_t>(usual));
}

bool fits_group(std::size_t steps, std::size_t expected_bytes) noexcept {
  return steps <= kMaxTransactionSteps && expected_bytes <= kMostCohortBytes;
}

std::optional<Cohort> cohort_of(std::span<const TransactionStep> steps, std::chrono::milliseconds time,
                                std::size_t expected_bytes, base::Tenant tenant, const PartitionTable& table) {
  // After a failure of its group, a member needs the time for a commit of its own.
  if (!table.shares_keys() || time < 2 * base::kLeastTimeForCommit) return std::nullopt;
  if (!fits_group(2 * steps.size(), 2 * expected_bytes) || std::ranges::any_of(steps, may_fail)) return std::nullopt;
  return Cohort{table.members_of(steps), time, tenant, table.size()};
}

}  // namespace dht::node
