// TransactionGroup: transactions that go as one. Pure logic: which of them fit together, and what the result means for
// each.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <system_error>
#include <unordered_set>
#include <vector>

#include <dht/scheduler.h>
#include <dht/table.h>

#include "base/accounting/flow.h"
#include "model/transaction_run.h"
#include "node/transactions/cohort.h"

namespace dht::node {

class ClusterSession;

/// A transaction that is held back. Its operation has the handler, and may end at any time.
struct GroupMember {
  /// Members that go again take no new ones along, so each failure makes their group smaller.
  enum class Company : std::uint8_t { any, former_group, none };

  bool has_hung_up() const { return *is_cancelled || (flow && flow->has_hung_up); }
  bool is_abandoned(Instant now, Duration lease) const {
    return *is_cancelled || (flow && flow->is_abandoned(now, lease));
  }

  OperationId id = 0;
  /// Where it has begun. After a leave, the node's current session has only a private copy.
  std::shared_ptr<ClusterSession> session;
  OwnedSteps steps;
  Instant deadline{};
  std::size_t bytes = base::size_of_steps(steps.get()).bytes();
  std::size_t expected_bytes = bytes;
  std::optional<Cohort> cohort{};
  std::shared_ptr<base::Flow> flow{};
  base::Tenant tenant = nullptr;
  std::shared_ptr<std::atomic<bool>> is_cancelled = std::make_shared<std::atomic<bool>>(false);
  Instant arrived{};
  PartitionId home = 0;
  Company company = Company::any;
  bool fails_if_locked = false;  ///< see TransactionExtras
  bool awaits_lock = false;      ///< one of its keys is locked for long, so no other transaction may wait for it
};

struct MemberOutcome {
  bool goes_again = false;  ///< otherwise the member is answered
  std::error_code error{};
  TransactionResult result{};
};

class TransactionGroup {
 public:
  /// `shares_keys`: the cluster has kSharedKeysProtocol.
  explicit TransactionGroup(bool shares_keys = true) noexcept : shares_keys_(shares_keys) {}

  bool admits(const GroupMember& member, Instant now) const;
  void add(GroupMember member);

  /// The views are those of the members.
  std::span<const TransactionStep> steps() const noexcept { return steps_; }
  std::span<GroupMember> members() noexcept { return members_; }
  /// For the Admission. A member whose result is unknown expects much, so the sum is capped.
  std::size_t cost() const noexcept { return std::max(bytes_, std::min(expected_bytes_, kMostCohortBytes)); }
  detail::TransactionExtras extras() const noexcept {
    return {.fails_if_locked = members_.size() > 1 ? shares_keys_ : members_.front().fails_if_locked};
  }
  /// The earliest one.
  Instant deadline() const noexcept { return first_deadline_; }

  /// Returns one outcome for each member, and sets `company` of the members that are retried.
  std::vector<MemberOutcome> split(std::error_code error, TransactionResult result, Instant now);

 private:
  std::vector<MemberOutcome> split_result(TransactionResult result) const;
  MemberOutcome outcome_of_failure(GroupMember& member, std::size_t first_step, std::error_code error,
                                   const TransactionResult& result, Instant now) const;

  bool shares_keys_;
  std::vector<GroupMember> members_;
  std::vector<TransactionStep> steps_;
  std::unordered_set<std::string_view> written_;
  std::size_t bytes_ = 0;
  std::size_t expected_bytes_ = 0;
  Instant first_deadline_{Duration::max()};
  Instant last_deadline_{Duration::min()};
};

}  // namespace dht::node
