// RequestRouter: takes the operations of this node's clients. It runs each one on this node, forwards it to its
// primary, or parks it. A backup on this node may answer a `request::RunsAtBackup`. An operation that is answered
// inside the call allocates nothing. The operations of a base::Flow pass the Admission first.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <span>
#include <system_error>

#include "base/handler_scope.h"
#include "node/session/reads/local_backup.h"
#include "node/session/routing/forwarder.h"
#include "node/session/routing/request_operation.h"

namespace dht::node {

class RequestRouter {
 public:
  RequestRouter(const Primary::Parts& primaries, Forwarder& forwarder, ReadGrants& read_grants, RetryList& retries,
                OperationTable& operations, RequestMemory& request_memory, Admission& admission)
      : parts_(primaries),
        forwarder_(forwarder),
        read_grants_(read_grants),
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
  /// Like `begin`, for a transaction that must pass the Admission. It costs the flow's estimate.
  void begin_admitted(OperationPtr operation, base::Flow& flow, std::span<const TransactionStep> steps);
  /// Runs an operation of the node's table on this node, sends it to its primary, or parks it.
  void route(OperationId id);
  /// Routes the operations of the RetryList. Called every few milliseconds.
  void retry();

 private:
  /// What the steps of one `submit` share.
  template <typename Kind>
  struct Call {
    Kind& request;
    request::Handler<Kind>& handler;
    OperationId id;
    PartitionId partition;
    bool writes;
    std::chrono::milliseconds until_deadline;
    base::Flow* flow;  ///< null if the operation does not pass the Admission
  };

  template <typename Kind>
  static constexpr bool kIsCostExact = !requires(const typename Kind::Result& result) {
    Kind::touched_bytes(result);
  };
  template <typename Kind>
  static Admission::Claim claim_of(const Call<Kind>& call, MemberMask followers, NodeId primary = {}) {
    wire::EncodedSize counter;
    call.request.put(counter);
    return {primary, followers, call.writes, kIsCostExact<Kind>, static_cast<std::int64_t>(counter.size())};
  }

  template <typename Kind>
  static void note_keys(const Call<Kind>& call) {
    if constexpr (std::is_same_v<Kind, request::Transact>) {
      call.flow->note_keys(call.request.steps());
    } else {
      call.flow->note_key(call.request.facts().key, call.writes);
    }
  }

  template <typename Kind>
  void note_cost(const Call<Kind>& call, std::int64_t touched_bytes, bool has_ended) {
    call.flow->turn_bytes += touched_bytes;
    if (!kIsCostExact<Kind> && (has_ended || touched_bytes != 0)) admission_.learn(*call.flow, touched_bytes);
  }

  /// Call this after the effects of the write, because their handlers may make other writes in the same flow.
  template <typename Kind>
  static void note_order(const Call<Kind>& call, bool is_ordered) noexcept {
    if constexpr (std::is_same_v<Kind, request::Write> || std::is_same_v<Kind, request::Transact>) {
      if (call.flow != nullptr) call.flow->is_write_ordered = call.writes && is_ordered;
    }
  }

  /// The deadline of a write counts from the earliest moment at which it may have arrived.
  template <typename Kind>
  static Duration stall_of(const Call<Kind>& call, Instant now) noexcept {
    if constexpr (std::is_same_v<Kind, request::Get>) return {};
    return call.writes && call.flow != nullptr ? call.flow->stall_at(now) : Duration{0};
  }
  /// Empty unless the request is a transaction over several partitions.
  template <typename Kind>
  static std::span<const TransactionStep> spanning_steps(const Kind& request) noexcept {
    if constexpr (std::is_same_v<Kind, request::Transact>) {
      if (request.is_cross_partition) return request.steps();
    }
    return {};
  }
  /// True for a write whose caller has given up, and may have made later writes since.
  bool is_late(const Operation& operation, Instant now) const;
  /// Returns a parked operation, which takes the call's handler.
  template <typename Kind>
  OperationPtr operation_of(const Call<Kind>& call, Instant now, bool may_run_again = true) const {
    auto operation = std::make_unique<RequestOperation<Kind>>(call.request, std::move(call.handler), may_run_again);
    operation->id = call.id;
    operation->timing = {call.flow != nullptr ? call.flow->shared_from_this() : nullptr, &parts_.scheduler, now};
    operation->deadline = now + call.until_deadline - stall_of(call, now);
    operation->in_cluster = table_.cluster();
    operation->partition = call.partition;
    if (call.writes) operation->write_mark = operations_.mark_write(call.partition);
    return operation;
  }

  /// Adds the operation for a call that this node's replica answers later. Returns it if the node is stopping.
  template <typename Kind>
  OperationPtr await_replica(const Call<Kind>& call, const Primary& primary) {
    // Until the replica has applied a write, the write may meet damage. It can then run again from a copy, which
    // must leave most of the memory to the requests for other members.
    const Admission::Claim claim = claim_of(call, primary.followers());
    RequestMemory::Reservation memory;
    if (call.writes && primary.touched_bytes() == 0 && request_memory_.used_bytes() < request_memory_.limit_bytes() / 4)
      memory = request_memory_.take(static_cast<std::uint64_t>(claim.bytes));
    OperationPtr operation = operation_of(call, primary.now(), !call.writes || memory);
    operation->state = Operation::State::in_replica;
    operation->memory = std::move(memory);
    if (call.flow != nullptr) operation->ticket = admission_.take(*call.flow, claim);
    return add(operation) ? nullptr : std::move(operation);
  }

  /// Returns true, and sets `result`, if this node's backup can answer. Call it under the lock of a slot whose primary
  /// is another node.
  template <request::RunsAtBackup<LocalBackup> Kind>
  bool run_at_backup(const Call<Kind>& call, PartitionSlot& slot, typename Kind::Result& result) {
    const LocalBackup backup{read_grants_, call.partition, slot, operations_.may_await_write(call.partition)};
    if (!call.request.run_at_backup(backup, result)) return false;
    if (call.flow != nullptr) note_cost(call, static_cast<std::int64_t>(Kind::touched_bytes(result)), true);
    return true;
  }

  /// Runs the call on this node's replica. If that is not possible now, admits or dispatches it.
  template <typename Kind>
  OperationId run_or_dispatch(const Call<Kind>& call, std::chrono::milliseconds time);

  /// The primary on another node, if an operation may be sent there now.
  NodeId remote_primary(const PartitionSlot& slot) const {
    return table_.is_retired() || table_.is_paused() || slot.primary == table_.self() ? NodeId{} : slot.primary;
  }
  void assign(Operation& operation) const;
  /// `timing.began` must be the present time.
  void dispatch(OperationPtr operation, NodeId primary);
  /// Like `dispatch`, but the operation may have to wait for the Admission.
  void admit(OperationPtr operation, base::Flow& flow, Admission::Claim claim,
             std::span<const TransactionStep> spanning);
  /// For handlers that are nested too deeply: a task on the strand begins the operation or, with `error`, fails it.
  void begin_later(OperationPtr operation, std::error_code error);
  bool reserve_memory(Operation& operation);
  /// Returns false if the node is stopping; the caller then keeps the operation.
  bool add(OperationPtr& operation);

  const Primary::Parts& parts_;
  PartitionTable& table_ = parts_.table;
  Forwarder& forwarder_;
  ReadGrants& read_grants_;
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
  const Call<Kind> call{.request = request,
                        .handler = handler,
                        .id = id,
                        .partition = refusal ? 0 : table_.partition_of(facts.key),
                        .writes = facts.effect == request::Effect::writes,
                        .until_deadline = facts.waits_for_change ? time + kWaitMargin : time,
                        .flow = facts.waits_for_change || must_defer ? nullptr : base::Flow::current()};
  if (must_defer) {
    begin_later(operation_of(call, table_.now(), !refusal), refusal);
    return id;
  }
  if (call.flow != nullptr) note_keys(call);
  return run_or_dispatch(call, time);
}

template <typename Kind>
OperationId RequestRouter::run_or_dispatch(const Call<Kind>& call, std::chrono::milliseconds time) {
  auto later = RequestOperation<Kind>::ender(retries_, call.id);
  decltype(call.request.run(std::declval<Primary&>(), time, later)) outcome;
  OperationPtr refused;
  bool has_run = false;
  bool is_ordered = false;
  const auto serve = [&](Primary& primary) {
    has_run = stall_of(call, primary.now()) == Duration{0} && spanning_steps(call.request).empty() &&
              !primary.must_wait(call.request, primary.now());
    if (!has_run) return;
    primary.set_operation(call.id);
    outcome = call.request.run(primary, time, later);
    if (call.flow != nullptr) note_cost(call, primary.touched_bytes(), outcome.has_value());
    if (outcome) return;
    is_ordered = primary.is_write_ordered();
    refused = await_replica(call, primary);
  };
  NodeId remote;
  MemberMask followers = 0;
  const auto when_not_serving = [&](PartitionSlot& slot) {
    remote = remote_primary(slot);
    followers = slot.followers;
    if constexpr (request::RunsAtBackup<Kind, LocalBackup>) {
      if (!remote) return;
      auto& [error, result] = outcome.emplace();
      has_run = run_at_backup(call, slot, result);
    }
  };
  const bool is_open = call.flow == nullptr || admission_.is_open_here(*call.flow, call.writes);
  if (is_open) with_primary(parts_, call.partition, serve, when_not_serving);
  if (!has_run || (outcome && outcome->error && table_.awaits_hand_over(call.partition, outcome->error, time))) {
    OperationPtr operation = operation_of(call, table_.now());
    if (call.flow != nullptr) {
      admit(std::move(operation), *call.flow, claim_of(call, followers, remote), spanning_steps(call.request));
    } else {
      dispatch(std::move(operation), remote);
    }
    return call.id;
  }
  if (refused) refused->fail(refused->given_up(Errc::stopped));
  note_order(call, outcome ? !outcome->error : is_ordered);
  if (!outcome) return call.id;
  auto& [error, result] = *outcome;
  call.handler(error, std::move(result));
  return 0;
}

}  // namespace dht::node
