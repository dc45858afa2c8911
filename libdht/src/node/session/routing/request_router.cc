#include "node/session/routing/request_router.h"

#include <optional>
#include <utility>

namespace dht::node {

using request::Traits;

bool RequestRouter::add(OperationPtr& operation) {
  if (!operations_.add(operation)) return false;
  parts_.host.wake_housekeeping();
  return true;
}

bool RequestRouter::reserve_memory(Operation& operation) {
  operation.memory = request_memory_.take(operation.request_bytes());
  return static_cast<bool>(operation.memory);
}

/// Makes the operation one of this session.
void RequestRouter::assign(Operation& operation) const {
  operation.in_cluster = table_.cluster();
  if (!operation.facts.key.empty()) operation.partition = table_.partition_of(operation.facts.key);
}

bool RequestRouter::is_late(const Operation& operation, Instant now) const {
  constexpr Duration kSlack = std::chrono::milliseconds(20);  // a write with a deadline of zero gets one attempt
  if (operation.is_repeatable()) return false;
  // A parked prepare that ran after its deadline would leave an intent that its home has already released.
  const Duration slack = operation.has_waited ? Duration{0} : kSlack;
  return now > operation.deadline + slack || operation.is_abandoned(now, table_.lease());
}

void RequestRouter::begin(OperationPtr operation, NodeId primary) {
  assign(*operation);
  operation->timing.began = table_.now();
  dispatch(std::move(operation), primary);
}

void RequestRouter::begin_admitted(OperationPtr operation, base::Flow& flow, std::span<const TransactionStep> steps) {
  assign(*operation);
  operation->timing.began = table_.now();
  admit(std::move(operation), flow, {.writes = true}, steps);
}

void RequestRouter::dispatch(OperationPtr operation, NodeId primary) {
  if (is_late(*operation, operation->timing.began)) return operation->fail(Errc::not_applied);
  const bool is_of_client = operation->traits.origin == Traits::Origin::client;
  if (is_of_client && !reserve_memory(*operation)) return operation->fail(Errc::overloaded);
  const OperationId id = operation->id;
  const std::optional<Forwarder::Destination> way =
      primary ? forwarder_.destination_of(primary, operation->partition, operation->timing.began) : std::nullopt;
  if (!(way ? forwarder_.add_and_send(*way, operation) : operations_.add(operation)))
    return operation->fail(Errc::stopped);
  if (!way) route(id);
  if (is_of_client) parts_.host.wake_housekeeping();
}

void RequestRouter::admit(OperationPtr operation, base::Flow& flow, Admission::Claim claim,
                          std::span<const TransactionStep> spanning) {
  if (!claim.primary || !spanning.empty()) {
    // A silent member of any participant stalls a transaction, just as a follower of its home does.
    const MemberMask members = spanning.empty() ? 0 : table_.members_of(spanning);
    table_.with_slot(operation->partition, [&](const PartitionSlot& slot) {
      claim.primary = remote_primary(slot);
      claim.followers = slot.followers | (members & ~slot.primary_bit);
    });
  }
  operation->ticket = admission_.try_take(flow, claim);
  if (operation->ticket) return dispatch(std::move(operation), claim.primary);
  if (!reserve_memory(*operation)) return operation->fail(Errc::overloaded);
  const OperationId id = operation->id;
  operation->timing.admitted = {Duration::max()};
  add(operation) ? admission_.wait(flow, claim, id) : operation->fail(Errc::stopped);
}

void RequestRouter::begin_later(OperationPtr operation, std::error_code error) {
  const OperationId id = operation->id;
  if (!error && !reserve_memory(*operation)) error = Errc::overloaded;
  if (!add(operation)) {
    // The strand runs no more tasks: the node is being destroyed.
    return base::HandlerScope::give([refused = std::move(operation)] { refused->fail(Errc::stopped); });
  }
  parts_.scheduler.post([&host = parts_.host, &operations = operations_, id, error] {
    if (!error) return host.route_in_current_session(id);
    if (const auto refused = operations.take(id)) refused->fail(error);
  });
}

void RequestRouter::route(OperationId id) {
  const Instant now = table_.now();
  PartitionId partition = 0;
  bool is_lost = false;
  const bool under_way = operations_.visit(id, [&](Operation& operation) {
    const Traits::Target target = operation.traits.target;
    is_lost = is_late(operation, now) || target == Traits::Target::node ||
              (target == Traits::Target::fixed_partition && !table_.map()->is_or_was(operation.in_cluster));
    if (is_lost) return;
    assign(operation);
    partition = operation.partition;
  });
  if (!under_way) return;
  if (is_lost) {
    if (const auto lost = operations_.take(id)) lost->fail(Errc::not_applied);
    return;
  }
  Admission::Ticket unused;  // while the operation is parked, those for other keys need its place
  const auto serve = [&](Primary& primary) {
    operations_.visit(id, [&](Operation& operation) {
      primary.set_deadline(operation.deadline);
      if (operation.must_wait(primary)) {
        if (!std::exchange(operation.has_waited, true)) primary.count_wait();
        unused = std::move(operation.ticket);
        return table_.park(primary.slot(), id);
      }
      operation.state = Operation::State::in_replica;
      operation.timing.run_at = primary.now();
      primary.set_operation(id);
      operation.run(primary, retries_);
    });
  };
  NodeId remote;
  bool is_parked = false;
  const auto find_primary = [&](PartitionSlot& slot) {
    remote = remote_primary(slot);
    is_parked = !remote && !table_.is_retired() && !table_.is_detached();
    if (is_parked) table_.park(slot, id);
  };
  if (with_primary(parts_, partition, serve, find_primary)) return;
  if (is_parked) {
    operations_.visit(id, [&unused](Operation& operation) { unused = std::move(operation.ticket); });
    return;
  }
  const std::optional<Forwarder::Destination> way =
      remote ? forwarder_.destination_of(remote, partition, now) : std::nullopt;
  way ? forwarder_.send(*way, id) : retries_.add(id);
}

void RequestRouter::retry() {
  forwarder_.forget_failed_sends();
  for (const OperationId id : retries_.take())
    route(id);
  forwarder_.disconnect_former_members();
}

}  // namespace dht::node
