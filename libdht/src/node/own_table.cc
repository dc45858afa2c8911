#include "node/own_table.h"

#include <utility>

#include "model/transaction_run.h"
#include "node/node_impl.h"

namespace dht::detail {

void OwnTable::leave(bool is_forced, StatusHandler handler) {
  Node::Impl& node = *node_.impl_;
  // A node that has left in another way has no copy to serve.
  if (!node.has_left()) node.inspection().keeps_table = true;
  auto on_end = [&node, handler = std::move(handler)](Status status) mutable {
    if (!node.has_left()) node.inspection().keeps_table = false;
    handler(std::move(status));
  };
  is_forced ? node_.leave(std::move(on_end)) : node_.leave_if_it_fits(std::move(on_end));
}

OperationId OwnTable::do_get(std::string_view key, const ReadOptions& options, GetHandler handler) {
  return node_.impl_->get(key, options, handler, node::Scope::own_table);
}

OperationId OwnTable::do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) {
  if (options.precondition.kind == Precondition::Kind::value)
    return base::write_as_transaction(*this, request, options, std::move(handler));
  return node_.impl_->write(request, options, handler, node::Scope::own_table);
}

OperationId OwnTable::do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                                  TransactionHandler handler) {
  return node_.impl_->transact(steps, options, std::move(handler), node::Scope::own_table);
}

OperationId OwnTable::do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) {
  return node_.impl_->list(from, options, std::move(handler), node::Scope::own_table);
}

}  // namespace dht::detail
