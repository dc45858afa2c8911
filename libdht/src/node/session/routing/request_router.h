// RequestRouter: takes the operations of this node's clients. It runs each one on this node, forwards it to its
// primary, or parks it. An operation that is answered inside the call allocates nothing. The operations of a
// base::Flow pass the Admission first.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <system_error>

#include "base/handler_scope.h"
#include "node/session/routing/forwarder.h"
#include "node/session/routing/request_operation.h"

namespace dht::node {

class RequestRouter {
 public:
  RequestRouter(const Primary::Parts& primaries, Forwarder& forwarder, RetryList& retries, OperationTable& operations,
                RequestMemory& request_memory, Admission& admission)
      : parts_(primaries),
        forwarder_(forwarder),
        retries_(retries),
        operations_(operations),
        request_memory_(request_memory),
        admission_(admission) {}

  /// For a request with a key, as in Table. If `refusal` is set, the operation only fails with it.
  template <typename Kind>
  OperationId submit(Kind request, std::chrono::milliseconds time, request::Handler<Kind>& handler,
                     std::error_code refusal);
  /// Adds the operation to the node's table. Sends it to `primary`, or routes it if that is not set or out of reach.
  void begin(OperationPtr operation, NodeId primary = {});
  /// Runs an operation of the node's table on this node, sends it to its primary, or parks it.
  void route(OperationId id);
  /// Routes the operations of the RetryList. Called every few milliseconds.
  void retry();

 private:
  template <typename Kind>
  static constexpr bool kIsCostExact = !requires(const typename Kind::Result& result) {
    Kind::touched_bytes(result);
  };
  template <typename Kind>
  static Admission::Claim claim_of(const Kind& request, bool writes, MemberMask followers, NodeId primary = {}) {
    wire::EncodedSize counter;
    request.put(counter);
    return {primary, followers, writes, kIsCostExact<Kind>, static_cast<std::int64_t>(counter.size())};
  }

  /// The primary on another node, if an operation may be sent there now.
  NodeId remote_primary(const PartitionSlot& slot) const {
    return table_.is_retired() || table_.is_paused() || slot.primary == table_.self() ? NodeId{} : slot.primary;
  }
  void assign(Operation& operation) const;
  /// `timing.began` must be the present time.
  void dispatch(OperationPtr operation, NodeId primary);
  /// Like `dispatch`, but the operation may have to wait for the Admission.
  void admit(OperationPtr operation, base::Flow& flow, Admission::Claim claim);
  /// For handlers that are nested too deeply: a task on the strand begins the operation or, with `error`, fails it.
  void begin_later(OperationPtr operation, std::error_code error);
  bool reserve_memory(Operation& operation);
  /// Returns false if the node is stopping; the caller then keeps the operation.
  bool add(OperationPtr& operation);

  const Primary::Parts& parts_;
  PartitionTable& table_ = parts_.table;
  Forwarder& forwarder_;
  RetryList& retries_;
  OperationTable& operations_;
  RequestMemory& request_memory_;
  Admission& admission_;
};

template <typename Kind>
OperationId RequestRouter::submit(Kind request, std::chrono::milliseconds time, request::Handler<Kind>& handler,
                                  std::error_code refusal) {
  const bool must_defer = base::HandlerScope::must_defer_answer();
  const base::HandlerScope scope;
  if (refusal && !must_defer) {
    handler(refusal, {});
    return 0;
  }
  time = std::min(time, kLongestTime);
  const OperationId id = operations_.next_id();
  const request::Facts facts = request.facts();
  const bool writes = facts.effect == request::Effect::writes;
  const PartitionId partition = refusal ? 0 : table_.partition_of(facts.key);
  base::Flow* const flow = facts.waits_for_change || must_defer ? nullptr : base::Flow::current();
  const auto make = [&](Operation::State state, Instant now, bool may_run_again = true) -> OperationPtr {
    auto operation = std::make_unique<RequestOperation<Kind>>(request, std::move(handler), !refusal && may_run_again);
    operation->id = id;
    operation->state = state;
    operation->timing = {flow != nullptr ? flow->shared_from_this() : nullptr, &parts_.scheduler, now};
    operation->deadline = now + (facts.waits_for_change ? time + kWaitMargin : time);
    operation->in_cluster = table_.cluster();
    operation->partition = partition;
    return operation;
  };
  if (must_defer) {
    begin_later(make(Operation::State::parked, table_.now()), refusal);
    return id;
  }
  if (flow != nullptr) {
    if constexpr (std::is_same_v<Kind, request::Transact>) {
      for (const TransactionStep& step : request.steps())
        flow->note_key(step.key, step.may_write());
    } else {
      flow->note_key(facts.key, writes);
    }
  }
  auto later = RequestOperation<Kind>::ender(retries_, id);
  decltype(request.run(std::declval<Primary&>(), time, later)) outcome;
  OperationPtr refused;
  NodeId remote;
  MemberMask followers = 0;
  const auto find_holders = [&](const PartitionSlot& slot) {
    remote = remote_primary(slot);
    followers = slot.followers;
  };
  const auto serve = [&](Primary& primary) {
    primary.set_operation(id);
    outcome = request.run(primary, time, later);
    if (flow != nullptr) {
      flow->turn_bytes += primary.touched_bytes();
      if (!kIsCostExact<Kind> && (outcome || primary.touched_bytes() != 0))
        admission_.learn(*flow, primary.touched_bytes());
    }
    if (outcome) return;
    // Until the replica has applied a write, the write may meet damage. It can then run again from a copy, which
    // must leave most of the memory to the requests for other members.
    const Admission::Claim claim = claim_of(request, writes, primary.followers());
    RequestMemory::Reservation memory;
    if (writes && primary.touched_bytes() == 0 && request_memory_.used_bytes() < request_memory_.limit_bytes() / 4)
      memory = request_memory_.take(static_cast<std::uint64_t>(claim.bytes));
    OperationPtr operation = make(Operation::State::in_replica, primary.now(), !writes || memory);
    operation->memory = std::move(memory);
    if (flow != nullptr) operation->ticket = admission_.take(*flow, claim);
    if (!add(operation)) refused = std::move(operation);
  };
  const bool is_open = flow == nullptr || admission_.is_open_here(*flow, writes);
  if (!is_open || !with_primary(parts_, partition, serve, find_holders) ||
      (outcome && outcome->error && table_.awaits_hand_over(partition, outcome->error, time))) {
    OperationPtr operation = make(Operation::State::parked, table_.now());
    flow != nullptr ? admit(std::move(operation), *flow, claim_of(request, writes, followers, remote))
                    : dispatch(std::move(operation), remote);
    return id;
  }
  if (refused) refused->fail(refused->given_up(Errc::stopped));
  if (!outcome) return id;
  auto& [error, result] = *outcome;
  handler(error, std::move(result));
  return 0;
}

}  // namespace dht::node
