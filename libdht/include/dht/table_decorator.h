// TableDecorator: a Table that forwards every call to another one. Derive from it, and override only what differs.
//
// A decorator that changes keys or limits access must override each function that reaches entries or channels:
// `do_get`, `do_write`, `do_transact`, `do_list`, `do_read_changes`, `do_expect` and `do_broker`.
//
// - To refuse a call, pass an error to its handler, and return 0. Return your error message from `do_explain`.
// - Reads such as `Hash::get` and `multi_get` arrive in `do_transact`, so a read-only decorator checks `may_write()` of
//   each step. A step that you pass on in another form must keep its `flags`.
// - A decorator cannot filter single channels. To refuse all pub/sub, return null from `do_broker`.
// - A `do_list` that produces entries itself must return only those of `ListOptions::segment`, or a parallel listing
//   gets duplicates. The simplest way is to return all entries for segment 0, and none for the others.
//
// Thread rule: as for the inner table, which must outlive this object.
#pragma once

#include <concepts>
#include <utility>

#include <dht/table.h>

namespace dht {

class TableDecorator : public Table {
 public:
  explicit TableDecorator(Table& table) noexcept : inner_(table) { decorated_table_ = &table; }
  /// A copy would skip the overrides of the original. To wrap an object of your own class, cast it to `Table&`.
  TableDecorator(const TableDecorator&) = delete;
  explicit TableDecorator(std::derived_from<TableDecorator> auto& table) noexcept
      : TableDecorator(static_cast<Table&>(table)) {}
  ~TableDecorator() override { detach_users(); }

 protected:
  Table& inner() const noexcept { return inner_; }

  OperationId do_get(std::string_view key, const ReadOptions& options, GetHandler handler) override {
    return inner_.do_get(key, options, std::move(handler));
  }
  OperationId do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) override {
    return inner_.do_write(request, options, std::move(handler));
  }
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                          TransactionHandler handler) override {
    return inner_.do_transact(steps, options, std::move(handler));
  }
  OperationId do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) override {
    return inner_.do_list(from, options, std::move(handler));
  }
  OperationId do_read_changes(const ChangeQuery& query, ChangePageHandler handler) override {
    return inner_.do_read_changes(query, std::move(handler));
  }
  std::shared_ptr<pubsub::Broker> do_broker() override { return inner_.do_broker(); }
  void do_cancel(OperationId operation) override { inner_.do_cancel(operation); }
  void do_expect(std::span<const std::string_view> keys) override { inner_.do_expect(keys); }
  std::string do_explain(std::error_code error) const override { return inner_.do_explain(error); }
  Scheduler* do_time_source() override { return inner_.do_time_source(); }
  bool do_is_private_copy() const override { return inner_.do_is_private_copy(); }
  void do_wait(WaitableEvent& completion) override { inner_.do_wait(completion); }
  bool runs_on_this_thread() const noexcept override { return inner_.runs_on_this_thread(); }

 private:
  Table& inner_;
};

}  // namespace dht
