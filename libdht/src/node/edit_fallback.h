// EditFallback: applies a transaction with edits if its primary's protocol version lacks them, or the transport does
// not tell. It reads the entries, runs the steps on this node, and writes the changed entries if no other client has
// changed them. Otherwise the transaction is routed again.
//
// The caller's operation stays in the table meanwhile, so that it can be cancelled and ends at its deadline. It counts
// as parked until the write begins.
//
// Thread rule: `run` may be called from any thread, outside of the lock of the operation table.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <span>

#include <dht/table.h>

#include "node/session/operations/operation_table.h"

namespace dht::node {

class EditFallback {
 public:
  struct Parts {
    Scheduler& scheduler;
    OperationTable& operations;
    std::size_t max_value_bytes;
    std::function<void(std::span<const TransactionStep>, const TransactionOptions&, TransactionHandler)> transact;
    std::function<void(OperationId)> route;
  };

  explicit EditFallback(Parts parts) : parts_(std::move(parts)) {}

  /// Takes over a parked transaction. Does nothing if it has ended.
  void run(OperationId id);

 private:
  struct Attempt;

  void decide(const std::shared_ptr<Attempt>& attempt, TransactionResult read);
  void end_write(Attempt& attempt, std::error_code error, const TransactionResult& written);
  void answer(OperationId id, std::error_code error, TransactionResult result = {});
  TransactionOptions time_left(const Attempt& attempt) const;

  const Parts parts_;
};

}  // namespace dht::node
