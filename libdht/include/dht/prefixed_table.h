// PrefixedTable: the keys of a table that begin with a prefix, as a table of their own.
//
//   dht::PrefixedTable tenant{table, "anna/"};
//   tenant.put("cart", "bread");  // the key in `table` is "anna/cart"
//
// Listings and watches have the keys without the prefix. The inner table's limit and hash slots apply to the whole key.
// So keys with the same {tag} still share a slot, and a prefix with a tag puts all keys into one slot. Channels
// get the prefix, too, except that of a RedisDatabase, because all databases share their channels.
//
// Thread rule: as for the inner table, which must outlive this object. Operations in flight do not refer to this
// object, except that a `multi_get` may fail with Errc::stopped if this object is destroyed first.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/table_decorator.h>
#include <dht/transact.h>

namespace dht {

class PrefixedTable final : public TableDecorator {
 public:
  PrefixedTable(Table& table, std::string prefix) : TableDecorator(table), prefix_(std::move(prefix)) {}
  PrefixedTable(const PrefixedTable& other) : PrefixedTable(other.inner(), other.prefix_) {}
  ~PrefixedTable() override { detach_users(); }

  const std::string& prefix() const noexcept { return prefix_; }
  /// The same keys as a part of the transaction.
  PrefixedTable in(Transaction& t) const { return {t, t.key_of(*this, {})}; }

 private:
  OperationId do_get(std::string_view key, const ReadOptions& options, GetHandler handler) override;
  OperationId do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) override;
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                          TransactionHandler handler) override;
  OperationId do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) override;
  OperationId do_read_changes(const ChangeQuery& query, ChangePageHandler handler) override;
  std::shared_ptr<pubsub::Broker> do_broker() override;
  /// Drops the hint, because its keys lack the prefix.
  void do_expect(std::span<const std::string_view> /*keys*/) override {}

  std::string full_key(std::string_view key) const;

  const std::string prefix_;
};

}  // namespace dht
