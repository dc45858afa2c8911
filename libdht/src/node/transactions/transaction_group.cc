#include "node/transactions/transaction_group.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "model/sequences/list.h"
#include "replica/write_records.h"
#include "table/time_budget.h"

namespace dht::node {
namespace {

using Company = GroupMember::Company;

/// Before kSharedKeysProtocol, a busy primary keeps only a small result for a failover.
constexpr std::size_t kMostStepsWithSmallResult = replica::kLargestSmallResult / 32;

}  // namespace

bool TransactionGroup::admits(const GroupMember& member, Instant now) const {
  if (members_.empty()) return true;
  if (member.session != members_.front().session) return false;
  if (member.company == Company::none || member.company != members_.front().company) return false;

  const Duration shortest = std::min(first_deadline_, member.deadline) - now;
  const Duration longest = std::max(last_deadline_, member.deadline) - now;
  if (shortest < std::min<Duration>(longest / 2, base::kLeastTimeForCommit)) return false;

  const std::span<const TransactionStep> more = member.steps.get();
  // The target of a list move must be in the home, which is the partition of the first step.
  if (member.home != members_.front().home && std::ranges::any_of(more, base::pushes_popped)) return false;
  const bool is_large_anyway = std::min(more.size(), members_.front().steps.get().size()) > kMostStepsWithSmallResult;
  // Each failure repeats the whole group, so a group stays small after the first one.
  const bool may_be_large = is_large_anyway || (shares_keys_ && member.company == Company::any);
  const std::size_t most_steps = may_be_large ? kMaxTransactionSteps : kMostStepsWithSmallResult;
  const std::size_t steps = steps_.size() + more.size();
  if (steps > most_steps) return false;
  const bool has_limited_result = member.cohort || (steps > kMostStepsWithSmallResult && !is_large_anyway);
  if (has_limited_result && !fits_group(steps, expected_bytes_ + member.expected_bytes)) return false;

  // Such a condition would nearly always fail, and with it the group.
  const auto is_outdated = [this](const TransactionStep& step) {
    const Precondition::Kind kind = step.condition.kind;
    const bool guards = kind != Precondition::Kind::none && kind != Precondition::Kind::present && !step.skips;
    return guards && written_.contains(step.key);
  };
  return bytes_ + member.bytes <= kMaxTransactionBytes && std::ranges::none_of(more, is_outdated);
}

void TransactionGroup::add(GroupMember member) {
  // A member may itself have the steps of several callers.
  const int first_number = steps_.empty() || !shares_keys_ ? 0 : steps_.back().member + 1;
  for (const TransactionStep& step : member.steps.get()) {
    steps_.emplace_back(step).member = static_cast<std::uint16_t>(first_number + step.member);
    if (step.may_write()) written_.insert(step.key);
  }
  bytes_ += member.bytes;
  expected_bytes_ += member.expected_bytes;
  first_deadline_ = std::min(first_deadline_, member.deadline);
  last_deadline_ = std::max(last_deadline_, member.deadline);
  members_.push_back(std::move(member));
}

std::vector<MemberOutcome> TransactionGroup::split(std::error_code error, TransactionResult result, Instant now) {
  if (!error && result.steps.size() == steps_.size()) return split_result(std::move(result));
  if (!error) error = Errc::outcome_unknown;  // the reply is malformed
  std::vector<MemberOutcome> outcomes;
  std::size_t first_step = 0;
  for (GroupMember& member : members_) {
    outcomes.push_back(outcome_of_failure(member, first_step, error, result, now));
    first_step += member.steps.get().size();
  }
  return outcomes;
}

std::vector<MemberOutcome> TransactionGroup::split_result(TransactionResult result) const {
  std::vector<MemberOutcome> outcomes;
  outcomes.reserve(members_.size());
  std::span<StepResult> rest = result.steps;
  for (const GroupMember& member : members_) {
    const std::span<StepResult> own = rest.first(member.steps.get().size());
    rest = rest.subspan(own.size());
    TransactionResult& part = outcomes.emplace_back().result;
    part.steps.assign(std::make_move_iterator(own.begin()), std::make_move_iterator(own.end()));
    const std::size_t share = result.touched_bytes * own.size() / steps_.size();
    part.touched_bytes = std::max(share, base::value_bytes_in(part));
  }
  return outcomes;
}

MemberOutcome TransactionGroup::outcome_of_failure(GroupMember& member, std::size_t first_step, std::error_code error,
                                                   const TransactionResult& result, Instant now) const {
  if (members_.size() == 1) return {.error = error, .result = {.failed_step = result.failed_step}};
  if (error == Errc::outcome_unknown || error == Errc::stopped) return {.error = error};
  if (error == Errc::not_applied) {
    if (member.has_hung_up() || member.deadline - now < base::kLeastTimeForCommit) return {.error = error};
    member.company = member.company == Company::any ? Company::former_group : Company::none;
    return {.goes_again = true};
  }
  const std::size_t end = first_step + member.steps.get().size();
  const bool may_be_cause = !result.failed_step || (*result.failed_step >= first_step && *result.failed_step < end);
  if (may_be_cause && error == base::kKeyIsLocked) {
    if (member.fails_if_locked && result.failed_step)
      return {.error = error, .result = {.failed_step = *result.failed_step - first_step}};
    member.company = Company::none;
    member.awaits_lock = true;
    return {.goes_again = true};
  }
  // A step of a later member may have failed only because of the earlier ones, which have not taken effect.
  if (may_be_cause && result.failed_step && first_step == 0)
    return {.error = error, .result = {.failed_step = result.failed_step}};
  member.company = may_be_cause ? Company::none : Company::former_group;
  return {.goes_again = true};
}

}  // namespace dht::node
