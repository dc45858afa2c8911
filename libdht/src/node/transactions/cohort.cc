#include "node/transactions/cohort.h"

#include <algorithm>
#include <bit>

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

bool may_return_value(const TransactionStep& step) noexcept {
  if (step.action == TransactionStep::Action::add) return false;  // only a number
  return step.returns != TransactionStep::Returns::nothing || step.action == TransactionStep::Action::edit;
}

MemberMask members_for(std::span<const TransactionStep> steps, const PartitionTable& table, const ClusterMap& map) {
  MemberMask members = 0;
  const auto add = [&](NodeId node) {
    const auto index = std::ranges::find(map.nodes, node, &NodeRecord::id) - map.nodes.begin();
    members |= MemberMask{1} << (static_cast<std::size_t>(index) % kMemberBits);
  };
  for (const TransactionStep& step : steps) {
    const PartitionRecord& holders = map.partitions[table.partition_of(step.key)];
    add(holders.primary);
    std::ranges::for_each(holders.backups, add);
    std::ranges::for_each(holders.learners, add, &LearnerRecord::node);
    if (static_cast<std::size_t>(std::popcount(members)) == map.nodes.size()) break;
  }
  return members;
}

}  // namespace

std::size_t expected_bytes_of(std::span<const TransactionStep> steps, const base::Flow* flow) noexcept {
  const std::size_t sent = base::size_of_steps(steps).bytes();
  if (std::ranges::none_of(steps, may_return_value)) return sent;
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
  return table.read_map([&](const ClusterMap& map) {
    return Cohort{members_for(steps, table, map), time, tenant, map.settings.partitions};
  });
}

}  // namespace dht::node
