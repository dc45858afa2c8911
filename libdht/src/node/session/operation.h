// Operation: one request of a client of this node, or of this node's own join. It exists until it is answered.
//
// If a write went directly to this node's replica, its Operation has no key and no value, because the write is never
// sent again.
//
// Thread rule: `OperationTable` guards the operations under way.
#pragma once

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <system_error>

#include <dht/entry.h>
#include <dht/error.h>
#include <dht/scheduler.h>
#include <dht/table.h>
#include <dht/transport.h>

#include "base/request_memory.h"
#include "base/time_budget.h"
#include "base/transaction_run.h"
#include "node/session/deadline_wheel.h"
#include "replica/replica_actions.h"
#include "wire/replication.h"
#include "wire/transaction.h"

namespace dht::node {

using base::kLongestTime;
/// A read that waits for a change may be answered this much later than its client wants, so that the primary's answer
/// arrives before the operation ends without one.
inline constexpr std::chrono::milliseconds kWaitMargin{250};

/// Gets an encoded answer (wire/journal.h).
using BodyHandler = Function<void(std::error_code, std::string_view)>;

struct Operation : DeadlineWheel::Link {
  /// A hold goes to one certain node. A watch is a call of `Table::read_changes`, and stays on this node.
  enum class Kind { get, write, transact, list, merge, drop_copies, poll, hold, watch };
  /// A parked write was certainly not carried out. In the other states, a write may have been carried out.
  enum class State { parked, in_replica, sent };

  OperationId id = 0;
  Kind kind = Kind::get;
  State state = State::parked;
  ClusterId in_cluster{};  ///< the cluster of the session that handles it

  // Each comment below names the kinds or the state of operations that use the member.
  std::string key{};                                  ///< get, write; transact: the first key
  std::optional<Version> changed_from{};              ///< get: see ReadOptions
  std::string value{};                                ///< write; empty after `share_value`
  std::shared_ptr<const std::string> shared_value{};  ///< write: the value after `share_value`
  WriteRequest::Kind write_kind{};                    ///< write
  Precondition precondition{};                        ///< write
  Ttl ttl{};                                          ///< write
  std::string body{};                                 ///< transact, list, poll, hold: the encoded request
  bool only_reads = false;                            ///< transact
  bool needs_protocol_3 = false;                      ///< transact
  PartitionId partition = 0;                          ///< for an operation with a key the router sets it
  std::optional<wire::MergeBatch> batch{};            ///< merge
  ClusterId cluster{};                                ///< drop_copies

  NodeId sent_to{};             ///< sent
  Instant sent_at{};            ///< sent
  Revision sent_by = 0;         ///< sent: this node's map revision at the time of sending
  ConnectionId connection = 0;  ///< sent

  RequestMemory::Reservation memory{};  ///< counts key and value; empty if this node's replica took the request

  GetHandler on_get{};
  WriteHandler on_write{};
  TransactionHandler on_transact{};
  Function<void(std::error_code, wire::PartitionPage)> on_list{};
  replica::DoneHandler on_done{};  ///< merge, drop_copies; watch: only for errors
  BodyHandler on_body{};           ///< poll, hold

  WriteRequest write_request() const { return {write_kind, key, shared_value ? *shared_value : value}; }
  /// Makes the value shared, because the transport may need it after the end of the operation.
  SharedBytes share_value() {
    if (!shared_value) shared_value = std::make_shared<const std::string>(std::move(value));
    return {shared_value, *shared_value};
  }
  WriteOptions write_options() const { return {.precondition = precondition, .ttl = ttl}; }
  /// True if the operation may be sent again even if it may have been carried out. A read changes nothing; a batch or
  /// `drop_copies` takes effect once.
  bool is_repeatable() const { return kind != Kind::write && (kind != Kind::transact || only_reads); }
  /// Polls and watches wait most of the time, and have limits of their own.
  bool is_background() const { return kind == Kind::poll || kind == Kind::watch; }

  /// The error for an operation that ends without a result: outcome_unknown if it may have written, else `certain`.
  std::error_code given_up(Errc certain) const {
    const bool may_be_done = state != State::parked && !is_repeatable();
    return may_be_done ? Errc::outcome_unknown : certain;
  }

  /// Calls the operation's handler with an error.
  void fail(std::error_code error) {
    switch (kind) {
      case Kind::get:
        on_get(error, std::nullopt);
        break;
      case Kind::write:
        on_write(error, {});
        break;
      case Kind::transact:
        on_transact(error, {});
        break;
      case Kind::list:
        on_list(error, {});
        break;
      case Kind::merge:
      case Kind::drop_copies:
      case Kind::watch:
        on_done(error);
        break;
      case Kind::poll:
      case Kind::hold:
        on_body(error, {});
        break;
    }
  }
};

using OperationPtr = std::unique_ptr<Operation>;

inline OperationPtr make_operation(Operation::Kind kind, OperationId id, ClusterId cluster, Instant deadline) {
  auto operation = std::make_unique<Operation>();
  operation->kind = kind;
  operation->id = id;
  operation->in_cluster = cluster;
  operation->deadline = deadline;
  return operation;
}

}  // namespace dht::node
