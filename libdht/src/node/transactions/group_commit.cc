#include "node/transactions/group_commit.h"

#include <algorithm>
#include <utility>

namespace dht::node {
namespace {

/// Fewer steps seldom meet the same partition, so their group would save nothing.
bool is_dense(std::size_t steps, const Cohort& cohort) noexcept { return 2 * steps >= cohort.partitions; }

}  // namespace

void GroupCommit::Queue::push(GroupMember member) {
  steps += member.steps.get().size();
  bytes += member.expected_bytes;
  waiting.push_back(std::move(member));
}

GroupCommit::Members GroupCommit::Queue::take() {
  steps = 0;
  bytes = 0;
  wanted_members = 0;
  due.reset();
  return std::exchange(waiting, {});
}

GroupCommit::Queue& GroupCommit::queue_of(const Cohort& cohort) {
  const auto [at, is_new] = queues_.try_emplace(cohort);
  if (is_new) at->second.number = ++last_queue_;
  return at->second;
}

bool GroupCommit::must_wait(const Cohort& cohort) const {
  const auto at = queues_.find(cohort);
  return at != queues_.end() && (at->second.due || is_dense(at->second.open_steps, cohort));
}

void GroupCommit::begin(Flight& flight) {
  Queue& queue = queue_of(flight.cohort);
  queue.open_steps += flight.steps;
  flight.queue = queue.number;
}

void GroupCommit::await_flights(Queue& queue, Instant now) const {
  if (!queue.due && !queue.waiting.empty()) queue.due = now + 2 * usual_flight_;
}

GroupCommit::Members GroupCommit::add(GroupMember member, Instant now) {
  const Cohort cohort = member.cohort.value_or(Cohort());
  if (!must_wait(cohort)) return {std::move(member)};
  Queue& queue = queue_of(cohort);
  Members ready;
  if (!fits_group(queue.steps + member.steps.get().size(), queue.bytes + member.expected_bytes)) ready = queue.take();
  queue.push(std::move(member));
  const bool is_complete = queue.waiting.size() == queue.wanted_members || queue.steps == kMaxTransactionSteps;
  if (is_complete && ready.empty()) ready = queue.take();
  await_flights(queue, now);
  if (queue.open_steps == 0 && !queue.due) queues_.erase(cohort);
  return ready;
}

GroupCommit::Members GroupCommit::end(const Flight& flight, Members blocked, Instant now) {
  // A flight that has waited for a failover must not make the next waits long.
  const Duration time = std::min<Duration>(now - flight.began, 4 * usual_flight_ + std::chrono::milliseconds(5));
  if (flight.began >= last_sample_) {  // flights that overlap count once
    usual_flight_ += (time - usual_flight_) / 8;
    last_sample_ = now;
  }
  const auto at = queues_.find(flight.cohort);
  if (at == queues_.end() || at->second.number != flight.queue) return blocked;
  Queue& queue = at->second;
  const bool gains = !blocked.empty() || is_dense(queue.open_steps + queue.steps, flight.cohort);
  queue.open_steps -= flight.steps;
  for (GroupMember& member : blocked)
    queue.push(std::move(member));

  const bool has_room = queue.steps < kMaxTransactionSteps && fits_group(queue.steps, queue.bytes);
  const std::size_t callers = std::max(queue.wanted_members, queue.waiting.size()) + flight.members;
  if (has_room && is_dense(queue.open_steps, flight.cohort)) {
    await_flights(queue, now);
    return {};
  }
  // Without this wait, the callers would take turns in two halves.
  if (has_room && gains && callers > 1) {
    queue.wanted_members = callers;
    queue.due = std::min(queue.due.value_or(Instant{Duration::max()}), now + time / 4);
    return {};
  }
  Members ready = queue.take();
  if (queue.open_steps == 0) queues_.erase(at);
  return ready;
}

/// It forgets the open flights, too, so that a slow one delays only one group.
std::map<std::uint64_t, GroupCommit::Members> GroupCommit::take_due(Instant now) {
  std::map<std::uint64_t, Members> groups;
  for (auto at = queues_.begin(); at != queues_.end();) {
    if (const std::optional<Instant> due = at->second.due; !due || *due > now) {
      ++at;
      continue;
    }
    groups[at->second.number] = at->second.take();
    at = queues_.erase(at);
  }
  return groups;
}

std::optional<Instant> GroupCommit::due_at(const Cohort& cohort) const {
  const auto at = queues_.find(cohort);
  return at == queues_.end() ? std::nullopt : at->second.due;
}

std::optional<Instant> GroupCommit::first_due() const {
  std::optional<Instant> first;
  for (const auto& [cohort, queue] : queues_) {
    if (queue.due && (!first || queue.due < first)) first = queue.due;
  }
  return first;
}

}  // namespace dht::node
