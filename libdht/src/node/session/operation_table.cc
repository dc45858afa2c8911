#include "node/session/operation_table.h"

#include <algorithm>
#include <tuple>

#include "base/assert.h"

namespace dht::node {

Operation& OperationTable::insert(OperationPtr& operation) {
  Operation*& place = operations_[operation->id];
  DHT_ASSERT(place == nullptr);
  place = operation.release();
  deadlines_.add(*place);
  if (place->is_background()) ++background_;
  size_.store(operations_.size() - background_, std::memory_order_relaxed);
  return *place;
}

OperationPtr OperationTable::remove(Operation& operation) {
  deadlines_.remove(operation);
  const bool was_there = operations_.erase(operation.id);
  DHT_ASSERT(was_there);
  if (operation.is_background()) --background_;
  size_.store(operations_.size() - background_, std::memory_order_relaxed);
  return OperationPtr(&operation);
}

std::vector<Operation*> OperationTable::find_all(const Filter& is_wanted) const {
  std::vector<Operation*> found;
  operations_.for_each([&](OperationId, Operation* operation) {
    if (is_wanted(*operation)) found.push_back(operation);
  });
  std::sort(found.begin(), found.end(),
            [](const Operation* one, const Operation* other) { return one->id < other->id; });
  return found;
}

std::vector<OperationPtr> OperationTable::take_if(const Filter& is_wanted) {
  std::lock_guard lock(mutex_);
  std::vector<OperationPtr> taken;
  for (Operation* const operation : find_all(is_wanted))
    taken.push_back(remove(*operation));
  return taken;
}

std::vector<OperationPtr> OperationTable::take_expired(Instant now) {
  std::lock_guard lock(mutex_);
  std::vector<OperationPtr> taken;
  deadlines_.take_expired(now,
                          [&](DeadlineWheel::Link& link) { taken.push_back(remove(static_cast<Operation&>(link))); });
  std::sort(taken.begin(), taken.end(), [](const OperationPtr& one, const OperationPtr& other) {
    return std::tie(one->deadline, one->id) < std::tie(other->deadline, other->id);
  });
  return taken;
}

std::vector<OperationPtr> OperationTable::take_all(bool close) {
  if (close) {
    std::lock_guard lock(mutex_);
    closed_ = true;
  }
  return take_if([](const Operation&) { return true; });
}

std::vector<OperationId> OperationTable::park_sent(const Filter& is_lost) {
  std::lock_guard lock(mutex_);
  std::vector<OperationId> parked;
  for (Operation* const operation : find_all(is_lost)) {
    if (operation->state != Operation::State::sent) continue;
    operation->state = Operation::State::parked;
    parked.push_back(operation->id);
  }
  return parked;
}

void OperationTable::add_nodes_awaited_since(Instant time, std::set<NodeId>& nodes) const {
  if (size() == 0) return;
  std::lock_guard lock(mutex_);
  operations_.for_each([&](OperationId, const Operation* operation) {
    if (operation->state == Operation::State::sent && !operation->facts.waits_for_change && operation->sent_at <= time)
      nodes.insert(operation->sent_to);
  });
}

bool OperationTable::has(const Filter& is_wanted) const {
  std::lock_guard lock(mutex_);
  return !find_all(is_wanted).empty();
}

}  // namespace dht::node
