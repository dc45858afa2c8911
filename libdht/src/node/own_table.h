// OwnTable: the one way to the entries of a server that has left its cluster by `GET /dht/leave`. The routes under
// `/db` use it, while the node refuses all other operations. It is open from the beginning of `leave` until the node is
// a member again (`Inspection::keeps_table`). Before the node has left, this table is the cluster's.
//
// Thread rule: as for the node, which must outlive each call.
#pragma once

#include <span>
#include <string_view>

#include <dht/node.h>
#include <dht/table_decorator.h>

namespace dht::detail {

class OwnTable final : public TableDecorator {
 public:
  explicit OwnTable(Node& node) noexcept : TableDecorator(node), node_(node) {}

  /// Like `Node::leave` if `is_forced`, or else `Node::leave_if_it_fits`. The node keeps a copy of the entries for
  /// which it was the primary.
  void leave(bool is_forced, StatusHandler handler);

 private:
  OperationId do_get(std::string_view key, const ReadOptions& options, GetHandler handler) override;
  OperationId do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) override;
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                          TransactionHandler handler) override;
  OperationId do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) override;

  Node& node_;
};

}  // namespace dht::detail
