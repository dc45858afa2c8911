#include "node/session/request_router.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include <dht/error.h>

#include "base/assert.h"
#include "base/handler_scope.h"

namespace dht::node {

// The three kinds of requests, as views of the caller's arguments. `describe` gives an operation what it needs to be
// answered, and `keep` what it needs to be run later. `ender` makes the handler for an answer that comes after the
// call.

struct RequestRouter::Get {
  static constexpr Operation::Kind kKind = Operation::Kind::get;
  std::string_view key;
  const ReadOptions& options;
  GetHandler& handler;

  void describe(Operation& operation) const {
    if (options.changed_from) operation.deadline = operation.deadline + kWaitMargin;
    operation.on_get = std::move(handler);
  }
  void keep(Operation& operation) const {
    operation.key = key;
    operation.changed_from = options.changed_from;
  }
  auto run(Primary& primary, GetHandler& later) const {
    return primary.get(key, options.changed_from, std::min(options.deadline, kLongestTime), later);
  }
  void answer(replica::ReadOutcome&& outcome) const { handler(outcome.error, std::move(outcome.entry)); }
  /// A read that was not carried out is tried again, in the session in which it began.
  static GetHandler ender(RequestRouter& router, OperationId id) {
    return [&router, id](std::error_code error, std::optional<Entry> entry) {
      if (error == Errc::not_applied) return router.retries_.add(id);
      if (auto ended = router.parts_.operations.take(id)) ended->on_get(error, std::move(entry));
    };
  }
};

struct RequestRouter::Write {
  static constexpr Operation::Kind kKind = Operation::Kind::write;
  std::string_view key;
  const WriteRequest& request;
  const WriteOptions& options;
  WriteHandler& handler;

  void describe(Operation& operation) const { operation.on_write = std::move(handler); }
  void keep(Operation& operation) const {
    operation.key = key;
    operation.value = request.value;
    operation.write_kind = request.kind;
    operation.precondition = options.precondition;
    operation.ttl = options.ttl;
  }
  auto run(Primary& primary, WriteHandler& later) const { return primary.write(request, options, later); }
  void answer(replica::WriteOutcome&& outcome) const { handler(outcome.error, outcome.result); }
  static WriteHandler ender(RequestRouter& router, OperationId id) {
    return [&operations = router.parts_.operations, id](std::error_code error, WriteResult result) {
      if (auto ended = operations.take(id)) ended->on_write(error, result);
    };
  }
};

struct RequestRouter::Transact {
  static constexpr Operation::Kind kKind = Operation::Kind::transact;
  std::string_view key;
  std::span<const TransactionStep> steps;
  const TransactionOptions& options;
  TransactionHandler& handler;

  void describe(Operation& operation) const {
    operation.only_reads = base::only_reads(steps);
    operation.on_transact = std::move(handler);
  }
  void keep(Operation& operation) const {
    operation.key = key;
    operation.body = wire::encode(steps);
    operation.needs_protocol_3 = std::ranges::any_of(steps, base::needs_protocol_3);
  }
  auto run(Primary& primary, TransactionHandler& later) const { return primary.transact(steps, later); }
  void answer(replica::TransactionOutcome&& outcome) const { handler(outcome.error, std::move(outcome.result)); }
  /// Only a transaction that changes nothing is tried again.
  static TransactionHandler ender(RequestRouter& router, OperationId id) {
    return [&router, id](std::error_code error, TransactionResult result) {
      const auto ends = [error](const Operation& waiting) { return error != Errc::not_applied || !waiting.only_reads; };
      const OperationPtr ended = router.parts_.operations.take(id, ends);
      ended ? ended->on_transact(error, std::move(result)) : router.retries_.add(id);
    };
  }
};

template <typename Request>
OperationId RequestRouter::submit(const Request& request, std::error_code refusal) {
  const bool must_defer = base::HandlerScope::must_defer_answer();
  const base::HandlerScope scope;
  if (refusal && !must_defer) {
    request.answer({.error = refusal});
    return 0;
  }
  const OperationId id = parts_.operations.next_id();
  const auto make = [&](Operation::State state) {
    const Instant deadline = parts_.scheduler.now() + std::min(request.options.deadline, kLongestTime);
    OperationPtr operation = make_operation(Request::kKind, id, table_.cluster(), deadline);
    operation->state = state;
    request.describe(*operation);
    if (!refusal && (state == Operation::State::parked || operation->is_repeatable())) request.keep(*operation);
    return operation;
  };
  if (must_defer) {
    begin_later(make(Operation::State::parked), refusal);
    return id;
  }
  auto later = Request::ender(*this, id);
  decltype(request.run(std::declval<Primary&>(), later)) outcome;
  OperationPtr refused;
  NodeId remote;
  const auto serve = [&](Primary& primary) {
    outcome = request.run(primary, later);
    if (outcome) return;
    OperationPtr operation = make(Operation::State::in_replica);
    if (!add(operation)) refused = std::move(operation);
  };
  const auto find_primary = [&](const PartitionSlot& slot) {
    if (!table_.is_retired() && !table_.is_paused() && slot.primary != parts_.self) remote = slot.primary;
  };
  if (!with_primary(table_, table_.partition_of(request.key), serve, find_primary))
    begin(make(Operation::State::parked), remote);
  if (refused) refused->fail(refused->given_up(Errc::stopped));
  if (!outcome) return id;
  request.answer(std::move(*outcome));
  return 0;
}

OperationId RequestRouter::get(std::string_view key, const ReadOptions& options, GetHandler& handler,
                               std::error_code refusal) {
  return submit(Get{key, options, handler}, refusal);
}

OperationId RequestRouter::write(const WriteRequest& request, const WriteOptions& options, WriteHandler& handler,
                                 std::error_code refusal) {
  return submit(Write{request.key, request, options, handler}, refusal);
}

OperationId RequestRouter::transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                                    TransactionHandler& handler, std::error_code refusal) {
  return submit(Transact{refusal ? std::string_view() : steps.front().key, steps, options, handler}, refusal);
}

bool RequestRouter::add(OperationPtr& operation) {
  if (!parts_.operations.add(operation)) return false;
  parts_.host.wake_housekeeping();
  return true;
}

bool RequestRouter::reserve_memory(Operation& operation) {
  operation.memory = parts_.request_memory.take(operation.key.size() + operation.value.size() + operation.body.size());
  return static_cast<bool>(operation.memory);
}

void RequestRouter::begin(OperationPtr operation, NodeId primary) {
  const bool is_background = operation->is_background();
  if (!is_background && !reserve_memory(*operation)) return operation->fail(Errc::overloaded);
  const OperationId id = operation->id;
  operation->in_cluster = table_.cluster();
  operation->partition = table_.partition_of(*operation);
  const std::optional<Forwarder::Destination> way = primary ? forwarder_.destination_of(primary) : std::nullopt;
  if (!(way ? forwarder_.add_and_send(*way, operation) : parts_.operations.add(operation)))
    return operation->fail(Errc::stopped);
  if (!way) route(id);
  if (!is_background) parts_.host.wake_housekeeping();
}

void RequestRouter::begin_later(OperationPtr operation, std::error_code error) {
  const OperationId id = operation->id;
  if (!error && !reserve_memory(*operation)) error = Errc::overloaded;
  if (!add(operation)) {
    // The strand runs no more tasks: the node is being destroyed.
    return base::HandlerScope::give([refused = std::move(operation)] { refused->fail(Errc::stopped); });
  }
  parts_.scheduler.post([&host = parts_.host, &operations = parts_.operations, id, error] {
    if (!error) return host.route_in_current_session(id);
    if (const auto refused = operations.take(id)) refused->fail(error);
  });
}

void RequestRouter::route(OperationId id) {
  PartitionId partition = 0;
  bool is_of_other_table = false;
  bool is_hold = false;
  const bool under_way = parts_.operations.visit(id, [&](Operation& operation) {
    // A listing names partitions and positions of one cluster, so it cannot go on in another one.
    // Nor can a poll. A hold must not go to another node.
    const bool names_partition = operation.kind == Operation::Kind::list || operation.kind == Operation::Kind::poll;
    is_of_other_table = names_partition && !table_.map()->is_or_was(operation.in_cluster);
    is_hold = operation.kind == Operation::Kind::hold;
    if (is_of_other_table) return;
    operation.in_cluster = table_.cluster();
    partition = operation.partition = table_.partition_of(operation);
  });
  if (!under_way) return;
  if (is_of_other_table || is_hold) {
    if (const auto lost = parts_.operations.take(id)) lost->fail(Errc::not_applied);
    return;
  }
  const auto serve = [&](Primary& primary) {
    parts_.operations.visit(id, [&](Operation& operation) { run(operation, primary); });
  };
  NodeId remote;
  bool is_parked = false;
  const auto find_primary = [&](PartitionSlot& slot) {
    if (table_.is_retired()) return;
    if (!table_.is_paused() && slot.primary != parts_.self) remote = slot.primary;
    is_parked = !remote && !table_.is_detached();
    if (is_parked) slot.parked.operations.push_back(id);
  };
  if (with_primary(table_, partition, serve, find_primary) || is_parked) return;
  const std::optional<Forwarder::Destination> way = remote ? forwarder_.destination_of(remote) : std::nullopt;
  way ? forwarder_.send(*way, id) : retries_.add(id);
}

void RequestRouter::run(Operation& operation, Primary& primary) {
  operation.state = Operation::State::in_replica;
  const OperationId id = operation.id;
  const auto on_done = [&operations = parts_.operations, id](std::error_code error) {
    if (auto ended = operations.take(id)) ended->on_done(error);
  };
  switch (operation.kind) {
    case Operation::Kind::get: {
      GetHandler handler = Get::ender(*this, id);
      const Duration wait = operation.deadline - primary.now() - kWaitMargin;
      return primary.answer(handler, primary.get(operation.key, operation.changed_from, wait, handler));
    }
    case Operation::Kind::write: {
      WriteHandler handler = Write::ender(*this, id);
      return primary.answer(handler, primary.write(operation.write_request(), operation.write_options(), handler));
    }
    case Operation::Kind::transact: {
      TransactionHandler handler = Transact::ender(*this, id);
      const auto steps = wire::decode_steps(operation.body);
      DHT_ASSERT(steps);
      return primary.answer(handler, primary.transact(*steps, handler));
    }
    case Operation::Kind::list: {
      const auto request = wire::decode_list_request(operation.body);
      DHT_ASSERT(request);
      return primary.list(*request, [this, id](std::error_code error, wire::PartitionPage page) {
        if (error == Errc::not_applied) return retries_.add(id);
        if (auto ended = parts_.operations.take(id)) ended->on_list(error, std::move(page));
      });
    }
    case Operation::Kind::merge:
      return primary.merge(*operation.batch, on_done);
    case Operation::Kind::drop_copies:
      return primary.drop_copies(operation.cluster, on_done);
    case Operation::Kind::poll: {
      const auto request = wire::decode_poll_request(operation.body);
      DHT_ASSERT(request);
      return primary.poll(*request, [this, id](std::error_code error, const wire::PollAnswer& answer) {
        if (error == Errc::not_applied) return retries_.add(id);
        if (auto ended = parts_.operations.take(id)) ended->on_body(error, wire::encode(answer));
      });
    }
    case Operation::Kind::hold:
    case Operation::Kind::watch:
      break;
  }
}

void RequestRouter::retry() {
  forwarder_.forget_failed_sends();
  for (const OperationId id : retries_.take())
    route(id);
  forwarder_.disconnect_former_members();
}

}  // namespace dht::node
