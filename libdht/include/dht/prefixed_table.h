// PrefixedTable: the keys of a table that begin with a prefix, as a table of their own.
//
//   dht::PrefixedTable tenant{table, "anna/"};
//   tenant.put("cart", "bread");  // the key in `table` is "anna/cart"
//
// Listings and watches have the keys without the prefix. The inner table's limit and hash slots apply to the whole key.
// So keys with the same {tag} still share a slot, and a prefix with a tag puts all keys into one slot. Channels
// get no prefix.
//
// Thread rule: as for the inner table, which must outlive this object. Operations in flight do not refer to this
// object.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/table.h>

namespace dht {

class PrefixedTable final : public Table {
 public:
  PrefixedTable(Table& table, std::string prefix) : table_(table), prefix_(std::move(prefix)) {}

  const std::string& prefix() const noexcept { return prefix_; }

 private:
  OperationId do_get(std::string_view key, const ReadOptions& options, GetHandler handler) override;
  OperationId do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) override;
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                          TransactionHandler handler) override;
  OperationId do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) override;
  OperationId do_read_changes(const ChangeQuery& query, ChangePageHandler handler) override;
  std::shared_ptr<pubsub::Broker> do_broker() override { return table_.broker(); }
  void do_cancel(OperationId operation) override { table_.cancel(operation); }
  std::string do_explain(std::error_code error) const override { return table_.explain(error); }
  Scheduler* do_time_source() override { return table_.time_source(); }
  bool do_is_private_copy() const override { return table_.is_private_copy(); }
  void do_wait(WaitableEvent& completion) override { table_.do_wait(completion); }
  bool runs_on_this_thread() const noexcept override { return table_.runs_on_this_thread(); }

  std::string full_key(std::string_view key) const;

  Table& table_;
  const std::string prefix_;
};

}  // namespace dht
