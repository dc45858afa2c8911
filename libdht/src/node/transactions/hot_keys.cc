#include "node/transactions/hot_keys.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "base/handler_scope.h"
#include "model/transaction_run.h"
#include "wire/claim_priority.h"

namespace dht::node {
namespace {

/// The operation of a GroupMember. It is never routed.
class HeldTransaction final : public Operation {
 public:
  HeldTransaction(const GroupMember& member, TransactionHandler on_result)
      : Operation(request::Transact::kTraits, {request::Effect::writes, request::Label::transact}),
        handler(std::move(on_result)),
        is_cancelled_(member.is_cancelled) {
    id = member.id;
    deadline = member.deadline;
    in_cluster = member.session->cluster();  // a node that has left keeps that session for it
  }

  void fail(std::error_code error) override {
    *is_cancelled_ = true;
    handler(error, {});
  }

  TransactionHandler handler;

 private:
  const std::shared_ptr<std::atomic<bool>> is_cancelled_;
};

/// A group has the priority of its first member's arrival. With a new one, each group would wait behind all holders of
/// its keys, and the members that wait for their turn would starve.
detail::TransactionExtras extras_of(TransactionGroup& group) {
  detail::TransactionExtras extras = group.extras();
  const GroupMember& first = group.members().front();
  const PartitionTable& table = first.session->table();
  if (!table.shares_keys()) return extras;
  const Instant now = table.now();
  extras.claim =
      wire::claim_priority(table.cluster_time(now).now_ms, now - first.arrived, table.self().value + first.id);
  extras.ends_claim = true;
  return extras;
}

/// It must not become a late write of any member. The members have counted its memory.
class GroupOperation final : public RequestOperation<request::Transact> {
 public:
  GroupOperation(std::shared_ptr<TransactionGroup> group, TransactionHandler on_result)
      : RequestOperation({.borrowed = group->steps(), .extras = extras_of(*group)}, std::move(on_result)),
        group_(std::move(group)) {
    deadline = group_->deadline();
  }

  std::size_t request_bytes() const override { return 0; }
  bool has_hung_up() const override { return std::ranges::any_of(group_->members(), &GroupMember::has_hung_up); }
  bool is_abandoned(Instant now, Duration lease) const override {
    return std::ranges::any_of(group_->members(), [&](const GroupMember& one) { return one.is_abandoned(now, lease); });
  }

 private:
  const std::shared_ptr<TransactionGroup> group_;
};

/// The member of a transaction that this thread's client sends at `now`.
GroupMember make_member(OperationId id, std::shared_ptr<ClusterSession> session, std::span<const TransactionStep> steps,
                        Instant now, const TransactionOptions& options) {
  GroupMember member{id, std::move(session), OwnedSteps(steps), now + std::min(options.deadline, kLongestTime)};
  member.arrived = now;
  member.home = member.session->table().partition_of(steps.front().key);
  member.fails_if_locked = options.extras.fails_if_locked;
  base::Flow* const flow = base::Flow::current();
  if (flow == nullptr) return member;
  member.flow = flow->shared_from_this();
  member.tenant = flow->tenant;
  member.deadline = member.deadline - flow->stall_at(now);
  flow->note_keys(steps);
  return member;
}

/// Returns nullopt unless all members have the same cohort, and are in no group so far.
std::optional<Cohort> common_cohort(std::span<const GroupMember> members) {
  const auto differs = [&](const GroupMember& one) {
    return one.cohort != members.front().cohort || one.company != GroupMember::Company::any;
  };
  return std::ranges::any_of(members, differs) ? std::nullopt : members.front().cohort;
}

/// A group passes the Admission if one of its members would. Its own flow keeps the estimates of the members right.
void begin_group(TransactionGroup& group, OperationPtr operation) {
  const std::span<const GroupMember> members = group.members();
  RequestRouter& router = members.front().session->requests();
  const auto of_client = std::ranges::find_if(members, [](const GroupMember& one) { return one.flow != nullptr; });
  if (of_client == members.end()) return router.begin(std::move(operation));
  const auto flow = std::make_shared<base::Flow>();
  flow->tenant = of_client->tenant;
  flow->estimate_bytes = static_cast<std::int64_t>(group.cost());
  router.begin_admitted(std::move(operation), *flow, group.steps());
}

}  // namespace

struct HotKeys::Flight : std::enable_shared_from_this<Flight> {
  std::vector<std::uint64_t> key_hashes;
  Instant began{};
  bool has_keys = false;  ///< between `begin` and `free_keys`
  std::optional<GroupCommit::Flight> in_cohort;
  std::vector<GroupMember> waiting;
};

OperationId HotKeys::submit(const std::shared_ptr<ClusterSession>& session, std::span<const TransactionStep> steps,
                            const TransactionOptions& options, TransactionHandler handler) {
  const FlightPtr flight = make_flight(steps);
  const std::size_t bytes = expected_bytes_of(steps, base::Flow::current());
  const std::optional<Cohort> cohort = cohort_for(steps, options.deadline, bytes, session->table());
  FlightPtr conflict;
  bool waits = false;
  {
    const base::Lock lock(mutex_);
    conflict = find_conflict(*flight);
    waits = conflict || (cohort && cohorts_.must_wait(*cohort));
    if (!waits) begin(*flight, cohort, 1);
  }
  if (waits) {
    GroupMember member = make_member(parts_.operations.next_id(), session, steps, flight->began, options);
    member.cohort = cohort;
    member.expected_bytes = bytes;
    return hold(conflict.get(), std::move(member), std::move(handler));
  }
  TransactionHandler then = [this, flight, inner = std::move(handler)](std::error_code error,
                                                                       TransactionResult result) mutable {
    end(*flight);
    inner(error, std::move(result));
  };
  return session->requests().submit(
      request::Transact{.borrowed = steps, .is_cross_partition = true, .extras = options.extras}, options.deadline,
      then, {});
}

OperationId HotKeys::hold(Flight* conflict, GroupMember member, TransactionHandler handler) {
  const OperationId id = member.id;
  OperationPtr held = std::make_unique<HeldTransaction>(member, std::move(handler));
  held->memory = parts_.memory.take(base::memory_of_steps(member.steps.get()));
  if (!held->memory || !parts_.operations.add(held)) {
    const Errc error = held->memory ? Errc::stopped : Errc::overloaded;
    base::HandlerScope::give([error, refused = std::move(held)] { refused->fail(error); });
    return 0;
  }
  parts_.host.wake_housekeeping();
  std::vector<GroupMember> unhindered;
  {
    const base::Lock lock(mutex_);
    if (conflict != nullptr && conflict->has_keys) {
      hold_back(*conflict, std::move(member));
    } else if (const std::optional<Cohort> cohort = member.cohort) {
      unhindered = cohorts_.add(std::move(member), parts_.strand.now());
      wake_at(cohorts_.due_at(*cohort));
    } else {
      unhindered.push_back(std::move(member));
    }
  }
  send_next_group(std::move(unhindered));
  return id;
}

void HotKeys::run(Instant now) {
  std::vector<FlightPtr> slow;
  {
    const base::Lock lock(mutex_);
    const auto is_slow = [now](const FlightPtr& one) {
      return now - one->began >= one->waiting.front().session->table().patience();
    };
    std::ranges::copy_if(awaited_, std::back_inserter(slow), is_slow);
  }
  for (const FlightPtr& flight : slow)
    send_next_group(free_keys(*flight));
}

void HotKeys::stop() {
  GroupCommit dropped;
  const base::Lock lock(mutex_);
  std::swap(dropped, cohorts_);
}

std::optional<Cohort> HotKeys::cohort_for(std::span<const TransactionStep> steps, std::chrono::milliseconds time,
                                          std::size_t expected_bytes, const PartitionTable& table) const {
  const base::Flow* const flow = base::Flow::current();
  if (flow == nullptr) return cohort_of(steps, time, expected_bytes, nullptr, table);
  // A light transaction skips the Admission's queue, but its group would not.
  const bool is_light = std::cmp_less_equal(expected_bytes, Admission::kLightBytes);
  if (is_light && !parts_.admission.is_open_here(*flow, true)) return std::nullopt;
  return cohort_of(steps, time, expected_bytes, flow->tenant, table);
}

HotKeys::FlightPtr HotKeys::make_flight(std::span<const TransactionStep> steps) const {
  auto flight = std::make_shared<Flight>();
  flight->began = parts_.strand.now();
  flight->key_hashes.reserve(steps.size());
  for (const TransactionStep& step : steps)
    flight->key_hashes.push_back(hash_of(step));
  return flight;
}

HotKeys::FlightPtr HotKeys::find_conflict(const Flight& flight) const {
  for (const std::uint64_t hash : flight.key_hashes) {
    if (Flight* const* const other = flights_.find(hash)) return (*other)->shared_from_this();
  }
  return nullptr;
}

bool HotKeys::shares_key(const Flight& flight, const GroupMember& member) const {
  for (const TransactionStep& step : member.steps.get()) {
    Flight* const* const latest = flights_.find(hash_of(step));
    if (latest != nullptr && *latest == &flight) return true;
  }
  return false;
}

void HotKeys::begin(Flight& flight, const std::optional<Cohort>& cohort, std::size_t members) {
  flight.has_keys = true;
  for (const std::uint64_t hash : flight.key_hashes)
    flights_[hash] = &flight;
  if (!cohort) return;
  cohorts_.begin(flight.in_cohort.emplace(*cohort, members, flight.key_hashes.size(), flight.began));
}

void HotKeys::hold_back(Flight& flight, GroupMember member) {
  if (flight.waiting.empty()) awaited_.push_back(flight.shared_from_this());
  flight.waiting.push_back(std::move(member));
}

std::vector<GroupMember> HotKeys::free_keys(Flight& flight) {
  const base::Lock lock(mutex_);
  flight.has_keys = false;
  for (const std::uint64_t hash : flight.key_hashes) {
    Flight* const* const latest = flights_.find(hash);
    if (latest != nullptr && *latest == &flight) flights_.erase(hash);
  }
  if (!flight.waiting.empty()) awaited_.erase(std::ranges::find(awaited_, &flight, &FlightPtr::get));
  return std::exchange(flight.waiting, {});
}

void HotKeys::end(Flight& flight, std::vector<GroupMember> repeated) {
  std::vector<GroupMember> next = std::move(repeated);
  std::ranges::move(free_keys(flight), std::back_inserter(next));
  std::vector<GroupMember> of_cohort;
  if (flight.in_cohort) {
    const Cohort& cohort = flight.in_cohort->cohort;
    if (!next.empty() && common_cohort(next) == cohort) of_cohort = std::exchange(next, {});
    const base::Lock lock(mutex_);
    of_cohort = cohorts_.end(*flight.in_cohort, std::move(of_cohort), parts_.strand.now());
    wake_at(cohorts_.due_at(cohort));
  }
  send_next_group(std::move(next));
  send_next_group(std::move(of_cohort));
}

void HotKeys::wake_at(std::optional<Instant> time) {
  if (!time || (wakes_at_ && wakes_at_ <= time)) return;
  wakes_at_ = time;
  parts_.strand.post([this] { send_due_groups(); });
}

void HotKeys::send_due_groups() {
  const Instant now = parts_.strand.now();
  std::map<std::uint64_t, GroupCommit::Members> groups;
  std::optional<Instant> next;
  {
    const base::Lock lock(mutex_);
    groups = cohorts_.take_due(now);
    next = cohorts_.first_due();
    wakes_at_ = next;
  }
  timer_ = next ? parts_.strand.call_later(*next - now, [this] { send_due_groups(); }) : nullptr;
  for (auto& [number, group] : groups)
    send_next_group(std::move(group));
}

/// It does not look for conflicts again, because a transaction with two hot keys could then wait for ever.
void HotKeys::send_next_group(std::vector<GroupMember> waiting) {
  if (waiting.empty()) return;
  if (base::HandlerScope::must_defer_answer()) {
    return parts_.operations.post(parts_.strand, [this, waiting = std::move(waiting)](std::error_code error) mutable {
      if (!error) send_next_group(std::move(waiting));
    });
  }
  const base::HandlerScope scope;
  while (!waiting.empty())
    waiting = send_first_group(std::move(waiting));
}

std::vector<GroupMember> HotKeys::send_first_group(std::vector<GroupMember> waiting) {
  const Instant now = parts_.strand.now();
  const Duration lease = waiting.front().session->table().lease();
  const auto group = std::make_shared<TransactionGroup>(waiting.front().session->table().shares_keys());
  std::vector<GroupMember> others;
  for (GroupMember& member : waiting) {
    if (now > member.deadline || member.is_abandoned(now, lease)) {
      answer(member, Errc::not_applied);
    } else if (!group->admits(member, now)) {
      others.push_back(std::move(member));
    } else if (set_state(member, Operation::State::grouped)) {
      // From its first group on, only this class ends the member, because it knows whether that was applied.
      if (member.company == GroupMember::Company::any) parts_.operations.lift_deadline(member.id);
      group->add(std::move(member));
    }
  }
  if (group->members().empty()) return {};

  const FlightPtr flight = make_flight(group->steps());
  std::vector<GroupMember> unrelated;
  if (!group->members().front().awaits_lock) {
    const base::Lock lock(mutex_);
    begin(*flight, common_cohort(group->members()), group->members().size());
    for (GroupMember& member : others)
      shares_key(*flight, member) ? hold_back(*flight, std::move(member)) : unrelated.push_back(std::move(member));
  }
  if (group->members().size() > 1) parts_.metrics.transactions.grouped += group->members().size();
  auto operation =
      std::make_unique<GroupOperation>(group, [this, flight, group](std::error_code error, TransactionResult result) {
        on_result(*flight, *group, error, std::move(result));
      });
  operation->id = parts_.operations.next_id();
  begin_group(*group, std::move(operation));
  return unrelated;
}

void HotKeys::on_result(Flight& flight, TransactionGroup& group, std::error_code error, TransactionResult result) {
  std::vector<MemberOutcome> outcomes = group.split(error, std::move(result), parts_.strand.now());
  const std::span<GroupMember> members = group.members();
  std::vector<GroupMember> next;
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (!outcomes[i].goes_again || !set_state(members[i], Operation::State::parked)) continue;
    if (members[i].awaits_lock) {
      send_next_group({members[i]});
    } else {
      next.push_back(members[i]);
    }
  }
  end(flight, std::move(next));
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (!outcomes[i].goes_again) answer(members[i], outcomes[i].error, std::move(outcomes[i].result));
  }
}

bool HotKeys::set_state(const GroupMember& member, Operation::State state) {
  return parts_.operations.visit(member.id, [state](Operation& operation) { operation.state = state; });
}

void HotKeys::answer(const GroupMember& member, std::error_code error, TransactionResult result) {
  const base::HandlerScope scope;
  if (!error && member.flow) member.flow->note_cost(static_cast<std::int64_t>(result.touched_bytes));
  if (const OperationPtr held = parts_.operations.take(member.id))
    static_cast<HeldTransaction&>(*held).handler(error, std::move(result));
}

}  // namespace dht::node
