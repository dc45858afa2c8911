#include "node/transactions/transaction_groups.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <unordered_set>
#include <utility>

#include "base/accounting/flow.h"
#include "model/transaction_run.h"
#include "replica/write_records.h"

namespace dht::node {
namespace {

using HeldTransaction = RequestOperation<request::Transact>;

/// The usual results of so many steps fit into a write record. A larger group could lose its outcome in a failover.
constexpr std::size_t kMostRecordedSteps = replica::kLargestRecordedResult / 32;
/// With less time, a transaction would probably end with its commit in flight, and so with an unknown outcome.
constexpr Duration kLeastTimeForRetry = std::chrono::milliseconds(500);

std::size_t total_bytes_of(std::span<const TransactionStep> steps) noexcept {
  base::TransactionSize size;
  for (const TransactionStep& step : steps)
    size.add(step);
  return size.bytes();
}

}  // namespace

/// A transaction that is held back. Its operation has the handler, and may end at any time.
struct TransactionGroups::Member {
  OperationId id = 0;
  OwnedSteps steps;
  Instant deadline{};
  std::shared_ptr<base::Flow> flow{};
  bool goes_alone = false;
};

struct TransactionGroups::Flight : std::enable_shared_from_this<Flight> {
  std::vector<std::uint64_t> key_hashes;
  Instant began{};
  std::vector<Member> waiting;
};

/// The steps of the transactions that go together.
class TransactionGroups::Group {
 public:
  bool admits(const Member& member) const {
    if (members_.empty()) return true;
    if (member.goes_alone || members_.front().goes_alone) return false;
    const std::span<const TransactionStep> more = member.steps.get();
    const bool has_no_record_anyway = std::min(more.size(), members_.front().steps.get().size()) > kMostRecordedSteps;
    if (steps_.size() + more.size() > (has_no_record_anyway ? kMaxTransactionSteps : kMostRecordedSteps)) return false;
    // Such a condition would nearly always fail, and with it the group.
    const auto is_outdated = [this](const TransactionStep& step) {
      const Precondition::Kind kind = step.condition.kind;
      const bool guards = kind != Precondition::Kind::none && kind != Precondition::Kind::present && !step.skips;
      return guards && written_.contains(step.key);
    };
    return bytes_ + total_bytes_of(more) <= kMaxTransactionBytes && std::ranges::none_of(more, is_outdated);
  }
  void add(Member member) {
    for (const TransactionStep& step : member.steps.get()) {
      steps_.push_back(step);
      if (step.may_write()) written_.insert(step.key);
    }
    bytes_ += total_bytes_of(member.steps.get());
    members_.push_back(std::move(member));
  }

  std::span<const TransactionStep> steps() const noexcept { return steps_; }
  std::vector<Member>& members() noexcept { return members_; }

 private:
  std::vector<Member> members_;
  std::vector<TransactionStep> steps_;
  std::unordered_set<std::string_view> written_;
  std::size_t bytes_ = 0;
};

OperationId TransactionGroups::submit(std::span<const TransactionStep> steps, std::chrono::milliseconds deadline,
                                      TransactionHandler handler) {
  const FlightPtr flight = make_flight(steps);
  OperationPtr held;
  OperationId id = 0;
  {
    const base::Lock lock(mutex_);
    Flight* const conflict = find_conflict(*flight);
    RequestMemory::Reservation memory;
    if (conflict != nullptr) memory = parts_.memory.take(steps.size_bytes() + total_bytes_of(steps));
    if (!memory) {
      take_off(*flight);
    } else {
      base::Flow* const flow = base::Flow::current();
      id = parts_.operations.next_id();
      const Duration stall = flow != nullptr ? flow->stall_at(flight->began) : Duration{0};
      Member member{id, OwnedSteps(steps), flight->began + std::min(deadline, kLongestTime) - stall};
      if (flow != nullptr) member.flow = flow->shared_from_this();
      held = std::make_unique<HeldTransaction>(request::Transact{steps}, std::move(handler), false);
      held->id = id;
      held->deadline = member.deadline;
      held->memory = std::move(memory);
      if (parts_.operations.add(held)) wait_for(*conflict, std::move(member));
    }
  }
  if (held) base::HandlerScope::give([refused = std::move(held)] { refused->fail(Errc::stopped); });
  if (id != 0) {
    parts_.host.wake_housekeeping();
    return id;
  }
  // NOLINTNEXTLINE(bugprone-use-after-move): only a transaction with an id has given its handler away
  TransactionHandler then = [this, flight, inner = std::move(handler)](std::error_code error,
                                                                       TransactionResult result) mutable {
    launch(land(*flight));
    inner(error, std::move(result));
  };
  return parts_.current_session()->requests().submit(request::Transact{.borrowed = steps, .is_cross_partition = true},
                                                     deadline, then, {});
}

void TransactionGroups::run(Instant now) {
  std::vector<FlightPtr> slow;
  {
    const base::Lock lock(mutex_);
    if (awaited_.empty()) return;
    const Instant long_ago = now - parts_.current_session()->table().patience();
    std::ranges::copy_if(awaited_, std::back_inserter(slow),
                         [&](const FlightPtr& one) { return one->began <= long_ago; });
  }
  for (const FlightPtr& flight : slow)
    launch(land(*flight));
}

TransactionGroups::FlightPtr TransactionGroups::make_flight(std::span<const TransactionStep> steps) const {
  auto flight = std::make_shared<Flight>();
  flight->began = parts_.strand.now();
  flight->key_hashes.reserve(steps.size());
  for (const TransactionStep& step : steps)
    flight->key_hashes.push_back(hash_(step.key) | 1U);  // IdMap does not take zero
  return flight;
}

TransactionGroups::Flight* TransactionGroups::find_conflict(const Flight& flight) const {
  for (const std::uint64_t hash : flight.key_hashes) {
    if (Flight* const* const other = flights_.find(hash)) return *other;
  }
  return nullptr;
}

void TransactionGroups::take_off(Flight& flight) {
  for (const std::uint64_t hash : flight.key_hashes)
    flights_[hash] = &flight;
}

void TransactionGroups::wait_for(Flight& flight, Member member) {
  if (flight.waiting.empty()) awaited_.push_back(flight.shared_from_this());
  flight.waiting.push_back(std::move(member));
}

std::vector<TransactionGroups::Member> TransactionGroups::land(Flight& flight) {
  const base::Lock lock(mutex_);
  for (const std::uint64_t hash : flight.key_hashes) {
    Flight* const* const latest = flights_.find(hash);
    if (latest != nullptr && *latest == &flight) flights_.erase(hash);
  }
  if (!flight.waiting.empty()) awaited_.erase(std::ranges::find(awaited_, &flight, &FlightPtr::get));
  return std::exchange(flight.waiting, {});
}

/// It does not look for conflicts again, because a transaction with two hot keys could then wait for ever.
void TransactionGroups::launch(std::vector<Member> waiting) {
  if (waiting.empty()) return;
  const std::shared_ptr<ClusterSession> session = parts_.current_session();
  const Instant now = parts_.strand.now();
  const Duration lease = session->table().lease();
  Group group;
  std::vector<Member> others;
  for (Member& member : waiting) {
    if (now > member.deadline || (member.flow && member.flow->is_abandoned(now, lease))) {
      answer(member, Errc::not_applied);
    } else if (!group.admits(member)) {
      others.push_back(std::move(member));
    } else if (set_state(member, Operation::State::grouped)) {
      parts_.operations.lift_deadline(member.id);
      group.add(std::move(member));
    }
  }
  if (group.members().empty()) return;

  const FlightPtr flight = make_flight(group.steps());
  {
    const base::Lock lock(mutex_);
    take_off(*flight);
    for (Member& member : others)
      wait_for(*flight, std::move(member));
  }
  if (group.members().size() > 1) parts_.metrics.transactions.grouped += group.members().size();
  const Instant deadline = std::ranges::min_element(group.members(), {}, &Member::deadline)->deadline;
  TransactionHandler then = [this, flight, members = group.members()](std::error_code error,
                                                                      TransactionResult result) mutable {
    on_result(*flight, std::move(members), error, std::move(result));
  };
  const base::FlowScope no_client(nullptr);
  session->requests().submit(request::Transact{.borrowed = group.steps(), .is_cross_partition = true},
                             std::chrono::floor<std::chrono::milliseconds>(deadline - now), then, {});
}

void TransactionGroups::on_result(Flight& flight, std::vector<Member> members, std::error_code error,
                                  TransactionResult result) {
  if (!error) {
    launch(land(flight));
    return split_result(members, std::move(result));
  }
  std::vector<Member> next = split_failure(std::move(members), error, result);
  std::ranges::move(land(flight), std::back_inserter(next));
  launch(std::move(next));
}

void TransactionGroups::split_result(const std::vector<Member>& members, TransactionResult result) {
  std::span<StepResult> rest = result.steps;
  for (const Member& member : members) {
    const std::size_t count = member.steps.get().size();
    if (rest.size() < count) {
      answer(member, Errc::outcome_unknown);
      continue;
    }
    TransactionResult own{.touched_bytes = result.touched_bytes / members.size()};
    std::ranges::move(rest.first(count), std::back_inserter(own.steps));
    rest = rest.subspan(count);
    answer(member, {}, std::move(own));
  }
}

/// A step of a later member may have failed only because of the earlier ones, which have not taken effect.
std::vector<TransactionGroups::Member> TransactionGroups::split_failure(std::vector<Member> members,
                                                                        std::error_code error,
                                                                        const TransactionResult& result) {
  const bool is_final = members.size() == 1 || error == Errc::outcome_unknown || error == Errc::stopped;
  const Instant now = parts_.strand.now();
  std::vector<Member> again;
  std::size_t first_step = 0;
  for (Member& member : members) {
    const std::size_t begin = std::exchange(first_step, first_step + member.steps.get().size());
    const bool has_failed = !result.failed_step || (*result.failed_step >= begin && *result.failed_step < first_step);
    const bool is_first_to_fail = result.failed_step && has_failed && begin == 0;
    const bool is_too_late = error == Errc::not_applied && member.deadline - now < kLeastTimeForRetry;
    if (is_final || is_first_to_fail || is_too_late) {
      answer(member, error,
             is_first_to_fail ? TransactionResult{.failed_step = result.failed_step} : TransactionResult{});
    } else if (set_state(member, Operation::State::parked)) {
      member.goes_alone = has_failed;
      again.push_back(std::move(member));
    }
  }
  return again;
}

bool TransactionGroups::set_state(const Member& member, Operation::State state) {
  return parts_.operations.visit(member.id, [state](Operation& operation) { operation.state = state; });
}

void TransactionGroups::answer(const Member& member, std::error_code error, TransactionResult result) {
  const base::HandlerScope scope;
  if (const OperationPtr held = parts_.operations.take(member.id))
    static_cast<HeldTransaction&>(*held).handler(error, std::move(result));
}

}  // namespace dht::node
