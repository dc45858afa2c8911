// Node::Impl: the operations of clients.

#include <algorithm>
#include <utility>
#include <vector>

#include <dht/error.h>

#include "base/handler_scope.h"
#include "model/transaction_parts.h"
#include "model/transaction_run.h"
#include "node/list_call.h"
#include "node/node_impl.h"
#include "node/takeover_wait.h"
#include "node/transactions/snapshot_read.h"

namespace dht {
namespace {

/// The sender checks the steps by its own map, because the home may not have the raised one yet.
bool fits_partitions(std::span<const TransactionStep> steps, const node::PartitionTable& table,
                     bool is_cross_partition) {
  const std::size_t max_steps = table.max_partition_steps();
  if (!is_cross_partition) return base::fits_one_partition(steps, max_steps);
  if (steps.size() <= max_steps) return true;  // the home checks the bytes
  const base::TransactionParts parts(steps, [&table](std::string_view key) { return table.partition_of(key); });
  return parts.are_within_limits(max_steps);
}

/// A member of release 0.8.0 could not read the extras. Only a node with a raised map makes records, so they prove that
/// this node's map is behind.
bool has_early_extras(std::span<const TransactionStep> steps, const TransactionOptions& options,
                      const node::PartitionTable& table) {
  if (table.shares_keys() || !options.extras.records.empty()) return false;
  return options.extras || std::ranges::any_of(steps, base::has_extras);
}

}  // namespace

// Each check returns the reason to refuse a new request, or no error.

/// The state of the node counts before `own`, the fault of the request. Call this after the load of the session:
/// otherwise a leave between the two would lead the request into the node's private copy.
std::error_code Node::Impl::check_node(std::error_code own, node::Scope scope) const {
  if (has_failed()) return Errc::stopped;
  if (!takes_clients() && !(scope == node::Scope::own_table && inspection_.keeps_table)) return Errc::no_cluster;
  if (operations_.has_at_least(options_.max_requests_in_flight)) return Errc::overloaded;
  return own;
}

std::error_code Node::Impl::check_key(std::string_view key) const {
  const std::error_code error = base::check_key(key, options_.max_key_bytes);
  const auto& partitioner = checked_.partitioner();
  return error || !partitioner || partitioner->places(key, current()->table().size()) ? error : Errc::invalid_argument;
}

OperationId Node::Impl::get(std::string_view key, const ReadOptions& options, GetHandler& handler, node::Scope scope) {
  const SessionPtr session = current();
  const request::Get request{key, options.changed_from, options.summarizes && session->table().shares_keys()};
  return session->requests().submit(request, options.deadline, handler, check_node(check_key(key), scope));
}

OperationId Node::Impl::write(const WriteRequest& request, const WriteOptions& options, WriteHandler& handler,
                              node::Scope scope) {
  std::error_code error = check_key(request.key);
  if (!error && request.value.size() > options_.max_value_bytes) error = Errc::too_large;
  if (!error && !options.ttl.is_valid()) error = Errc::invalid_argument;
  return current()->requests().submit(request::Write{request, options.precondition, options.ttl, options.attempt},
                                      options.deadline, handler, check_node(error, scope));
}

std::error_code Node::Impl::check_steps(std::span<const TransactionStep> steps) const {
  if (const auto error = base::check_steps(steps, options_.max_key_bytes, options_.max_value_bytes)) return error;
  const auto lacks_partition = [this](const TransactionStep& step) { return static_cast<bool>(check_key(step.key)); };
  if (checked_.partitioner() && std::ranges::any_of(steps, lacks_partition)) return Errc::invalid_argument;
  return {};
}

OperationId Node::Impl::transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                                 TransactionHandler handler, node::Scope scope) {
  const SessionPtr session = current();
  const node::PartitionTable& table = session->table();
  if (has_early_extras(steps, options, table)) {
    std::vector<TransactionStep> plain(steps.begin(), steps.end());
    std::ranges::for_each(plain, base::drop_extras);
    return transact(plain, {options.deadline, options.attempt}, std::move(handler), scope);
  }
  std::error_code error = check_steps(steps);
  const bool is_cross_partition = !error && !table.share_partition(steps);
  if (!error && steps.size() > 1 && !fits_partitions(steps, table, is_cross_partition)) error = Errc::too_large;
  error = check_node(error, scope);
  if (!error && is_cross_partition) {
    if (base::only_reads(steps))
      return node::read_snapshot({session, operations_, metrics_, *request_memory_}, steps, options,
                                 std::move(handler));
    // Records need their own home, and a group may wait for the claim. A transaction that must wait for a failover
    // would delay its group.
    const bool goes_alone = options.attempt || !options.extras.records.empty() || options.extras.claim != 0;
    if (!goes_alone && !table.lacks_primary(steps))
      return hot_keys_.submit(session, steps, options, std::move(handler));
  }
  return session->requests().submit(request::Transact{steps, {}, options.attempt, is_cross_partition, options.extras},
                                    options.deadline, handler, error);
}

wire::WriteAttempt Node::Impl::new_attempt(std::string_view key) {
  if (check_key(key)) return {};
  const SessionPtr session = current();
  return session->forwarder().new_attempt(session->table().partition_of(key));
}

OperationId Node::Impl::find_outcome(const request::FindOutcome& question, std::chrono::milliseconds deadline,
                                     request::Handler<request::FindOutcome> handler) {
  const base::HandlerScope scope;
  const SessionPtr session = current();
  if (const std::error_code error = check_node(check_key(question.key))) return base::refuse(error, std::move(handler));
  const OperationId id = operations_.next_id();
  // No limit counts the questions of a client that has gone, so they must not wait for as long as it likes.
  const Instant end = strand_.now() + std::min<Duration>(deadline, 2 * replica::kRecordRetention);
  ++outcome_questions_;
  auto answer = [this, handler = std::move(handler)](std::error_code error, request::Outcome outcome) mutable {
    --outcome_questions_;
    handler(error, std::move(outcome));
  };
  session->requests().begin(node::make_operation(question, std::move(answer), id, end));
  wake_housekeeping();  // it keeps the deadline, and repeats the question
  return id;
}

bool Node::Impl::start_admitted(OperationId id, node::Admission::Ticket ticket, Instant waited_since) {
  const Instant now = strand_.now();
  ClusterId cluster;
  bool is_late = false;
  const bool is_under_way = operations_.visit(id, [&](node::Operation& operation) {
    // A refusal is better than an outcome that is unknown at the deadline.
    is_late = now - waited_since > 3 * (operation.deadline - now);
    cluster = operation.in_cluster;
    operation.ticket = std::move(ticket);
    operation.timing.admitted = now;
  });
  if (is_late) {
    if (const node::OperationPtr late = operations_.take(id)) late->fail(Errc::overloaded);
  } else if (is_under_way) {
    route_in(cluster, id);
  }
  return is_under_way && !is_late;
}

OperationId Node::Impl::list(TableCursor from, const ListOptions& options, TablePageHandler handler,
                             node::Scope scope) {
  const bool must_defer = base::HandlerScope::must_defer_answer();
  const base::HandlerScope in_handler;
  const SessionPtr session = current();
  auto listing =
      node::Listing::begin(*session->map(), from, options, session->table().only_partition_of(options.prefix));
  std::error_code error = check_node({}, scope);
  if (!error && (!listing || options.prefix.size() > options_.max_key_bytes)) error = Errc::invalid_argument;
  if (error || listing->is_empty()) {
    auto refuse = [handler = std::move(handler), error](std::error_code) mutable { handler(error, {}); };
    must_defer ? operations_.post(strand_, std::move(refuse)) : refuse({});
    return 0;
  }
  const auto call =
      std::make_shared<node::ListCall>(node::ListCall::Parts{strand_, operations_, list_calls_, widest_window()},
                                       session, *std::move(listing), options, std::move(handler));
  must_defer ? call->begin_later() : call->begin();
  return 0;
}

void Node::Impl::await_takeovers(std::vector<PartitionId> partitions, Duration patience, Function<void()> done) {
  const std::size_t window = std::min<std::size_t>(node::kWidestWindow, widest_window());
  node::await_takeovers({strand_, operations_, current(), window}, std::move(partitions), strand_.now() + patience,
                        std::move(done));
}

OperationId Node::Impl::read_changes(const ChangeQuery& query, ChangePageHandler handler) {
  return watches_.read(query, std::move(handler), {check_node(), {}});
}

void Node::Impl::hold(ClusterId cluster, request::Hold request, node::PartitionHold::Handler handler) {
  strand_.post([this, cluster, request, handler = std::move(handler)]() mutable {
    const SessionPtr session = current();
    session->cluster() == cluster ? session->hold().handle(request, std::move(handler))
                                  : handler(Errc::not_applied, {});
  });
}

void Node::Impl::cancel(OperationId id) {
  const base::HandlerScope scope;
  if (auto operation = operations_.take(id)) operation->fail(operation->given_up(Errc::cancelled));
}

}  // namespace dht
