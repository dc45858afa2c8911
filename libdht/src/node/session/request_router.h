// RequestRouter: takes the operations of this node's clients. It runs each one on this node, forwards it to its
// primary, or parks it. An operation that is answered inside the call allocates nothing.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <span>
#include <string_view>
#include <system_error>

#include "node/session/forwarder.h"
#include "node/session/primary.h"
#include "node/session/retry_list.h"

namespace dht::node {

class RequestRouter {
 public:
  RequestRouter(PartitionTable& table, Forwarder& forwarder, RetryList& retries)
      : table_(table), parts_(table.parts()), forwarder_(forwarder), retries_(retries) {}

  // As in Table. If `refusal` is set, the operation only fails with it.
  OperationId get(std::string_view key, const ReadOptions& options, GetHandler& handler, std::error_code refusal);
  OperationId write(const WriteRequest& request, const WriteOptions& options, WriteHandler& handler,
                    std::error_code refusal);
  OperationId transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                       TransactionHandler& handler, std::error_code refusal);
  /// Adds the operation to the node's table. Sends it to `primary`, or routes it if that is not set or out of reach.
  void begin(OperationPtr operation, NodeId primary = {});
  /// Runs an operation of the node's table on this node, sends it to its primary, or parks it.
  void route(OperationId id);
  /// Routes the operations of the RetryList. Called every few milliseconds.
  void retry();

 private:
  struct Get;
  struct Write;
  struct Transact;

  template <typename Request>
  OperationId submit(const Request& request, std::error_code refusal);
  /// For handlers that are nested too deeply: a task on the strand begins the operation or, with `error`, fails it.
  void begin_later(OperationPtr operation, std::error_code error);
  bool reserve_memory(Operation& operation);
  /// Returns false if the node is stopping; the caller then keeps the operation.
  bool add(OperationPtr& operation);
  void run(Operation& operation, Primary& primary);

  PartitionTable& table_;
  const SessionParts& parts_;
  Forwarder& forwarder_;
  RetryList& retries_;
};

}  // namespace dht::node
