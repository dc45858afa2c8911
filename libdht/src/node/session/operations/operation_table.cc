#include "node/session/operations/operation_table.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "base/handler_scope.h"

namespace dht::node {
namespace {

constexpr std::size_t kReservedTogether = 128;

class UnroutedCall final : public Operation {
 public:
  explicit UnroutedCall(Function<void(std::error_code)> on_end)
      : Operation({.origin = request::Traits::Origin::watch}, {}), on_end_(std::move(on_end)) {}
  void fail(std::error_code error) override { on_end_(error); }

 private:
  Function<void(std::error_code)> on_end_;
};

}  // namespace

bool OperationTable::add_call(OperationId id, Instant deadline, Function<void(std::error_code)> on_error) {
  OperationPtr call = std::make_unique<UnroutedCall>(std::move(on_error));
  call->id = id;
  call->deadline = deadline;
  if (add(call)) return true;
  base::HandlerScope::give([refused = std::move(call)] { refused->fail(Errc::stopped); });
  return false;
}

void OperationTable::post(Scheduler& strand, Function<void(std::error_code)> task) {
  const OperationId id = next_id();
  if (!add_call(id, strand.now() + kLongestTime, std::move(task))) return;
  strand.post([this, id] {
    if (const OperationPtr call = take(id)) call->fail({});
  });
}

OperationId OperationTable::next_id() noexcept {
  std::atomic<OperationId>& next = ids_[base::stripe_of_this_thread()].next;
  for (OperationId seen = next.load(std::memory_order_relaxed);;) {
    const OperationId id = seen % kIdsOfBlock == 0 ? next_block_.fetch_add(kIdsOfBlock) + 1 : seen;
    if (next.compare_exchange_strong(seen, id + 1, std::memory_order_relaxed)) return id;
  }
}

Operation& OperationTable::insert(Stripe& stripe, OperationPtr& operation) {
  Operation*& place = stripe.operations[operation->id];
  DHT_ASSERT(place == nullptr);
  place = operation.release();
  stripe.deadlines.add(*place);
  if (place->is_background()) return *place;
  const std::size_t size = stripe.size.load(std::memory_order_relaxed) + 1;
  stripe.size.store(size, std::memory_order_relaxed);
  if (size > stripe.reserved) {
    stripe.reserved += kReservedTogether;
    reserved_ += kReservedTogether;
  }
  return *place;
}

OperationPtr OperationTable::remove(Stripe& stripe, Operation& operation) {
  stripe.deadlines.remove(operation);
  const bool was_there = stripe.operations.erase(operation.id);
  DHT_ASSERT(was_there);
  if (operation.is_background()) return OperationPtr(&operation);
  const std::size_t size = stripe.size.load(std::memory_order_relaxed) - 1;
  stripe.size.store(size, std::memory_order_relaxed);
  if (size + 2 * kReservedTogether < stripe.reserved) {
    stripe.reserved -= kReservedTogether;
    reserved_ -= kReservedTogether;
  }
  return OperationPtr(&operation);
}

std::size_t OperationTable::size() const noexcept {
  std::size_t size = 0;
  for (const Stripe& stripe : stripes_)
    size += stripe.size.load(std::memory_order_relaxed);
  return size;
}

std::vector<Operation*> OperationTable::find_all(const Stripe& stripe, const Filter& is_wanted) {
  std::vector<Operation*> found;
  stripe.operations.for_each([&](OperationId, Operation* operation) {
    if (is_wanted(*operation)) found.push_back(operation);
  });
  return found;
}

std::vector<OperationPtr> OperationTable::take_if(const Filter& is_wanted) {
  std::vector<OperationPtr> taken;
  for (Stripe& stripe : stripes_) {
    std::lock_guard lock(stripe.mutex);
    for (Operation* const operation : find_all(stripe, is_wanted))
      taken.push_back(remove(stripe, *operation));
  }
  std::ranges::sort(taken, {}, &Operation::id);
  return taken;
}

void OperationTable::lift_deadline(OperationId id) {
  visit(id, [&deadlines = stripe_of(id).deadlines](Operation& operation) {
    deadlines.remove(operation);
    operation.deadline = operation.deadline + kLongestTime;
    deadlines.add(operation);
  });
}

std::vector<OperationPtr> OperationTable::take_expired(Instant now) {
  std::vector<OperationPtr> taken;
  for (Stripe& stripe : stripes_) {
    std::lock_guard lock(stripe.mutex);
    if (stripe.operations.size() == 0) continue;
    stripe.deadlines.take_expired(
        now, [&](DeadlineWheel::Link& link) { taken.push_back(remove(stripe, static_cast<Operation&>(link))); });
  }
  std::ranges::sort(taken, {}, [](const OperationPtr& one) { return std::pair(one->deadline, one->id); });
  return taken;
}

std::vector<OperationPtr> OperationTable::take_all(bool close) {
  if (close) closed_ = true;
  return take_if([](const Operation&) { return true; });
}

std::vector<OperationId> OperationTable::ids_of(const Filter& is_wanted) const {
  std::vector<OperationId> ids;
  for (const Stripe& stripe : stripes_) {
    std::lock_guard lock(stripe.mutex);
    for (const Operation* const operation : find_all(stripe, is_wanted))
      ids.push_back(operation->id);
  }
  std::ranges::sort(ids);
  return ids;
}

std::vector<OperationId> OperationTable::park_sent(const Filter& is_lost) {
  std::vector<OperationId> parked;
  for (Stripe& stripe : stripes_) {
    std::lock_guard lock(stripe.mutex);
    for (Operation* const operation : find_all(stripe, is_lost)) {
      if (operation->state != Operation::State::sent) continue;
      operation->state = Operation::State::parked;
      parked.push_back(operation->id);
    }
  }
  std::ranges::sort(parked);
  return parked;
}

void OperationTable::add_nodes_awaited_since(Instant time, std::set<NodeId>& nodes) const {
  if (size() == 0) return;
  for (const Stripe& stripe : stripes_) {
    std::lock_guard lock(stripe.mutex);
    stripe.operations.for_each([&](OperationId, const Operation* operation) {
      if (operation->state == Operation::State::sent && operation->sent_to && !operation->facts.waits_for_change &&
          operation->sent_at <= time)
        nodes.insert(operation->sent_to);
    });
  }
}

bool OperationTable::has(const Filter& is_wanted) const {
  return std::ranges::any_of(stripes_, [&is_wanted](const Stripe& stripe) {
    std::lock_guard lock(stripe.mutex);
    return !find_all(stripe, is_wanted).empty();
  });
}

}  // namespace dht::node
