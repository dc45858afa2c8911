// StableTable: the table of a server's program. It stays the same object while the tables behind it come and go.
// It is no TableDecorator, because every call must pass the gate, and a blocking call must not wait inside it.
//
// The program's table must survive a restart of the node, which replaces the Service. Clients' requests belong to one
// Service, so they do not pass the gate, and pay nothing for it.
//
// Thread rule: as in dht::Table. One thread calls `attach` and `detach`, outside of any operation.
#pragma once

#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <dht/table.h>

#include "admin/gate.h"
#include "net/thread_scheduler.h"

namespace dhtd {

class StableTable final : public dht::Table {
 public:
  /// `table` must live until `detach` has returned.
  void attach(dht::Table& table) noexcept;
  /// Operations fail with Errc::stopped until the next `attach`.
  void detach() noexcept { gate_.close(); }
  using Table::detach_users;

 private:
  dht::OperationId do_get(std::string_view key, const dht::ReadOptions& options, dht::GetHandler handler) override;
  dht::OperationId do_write(const dht::WriteRequest& request, const dht::WriteOptions& options,
                            dht::WriteHandler handler) override;
  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override;
  dht::OperationId do_list(dht::TableCursor from, const dht::ListOptions& options,
                           dht::TablePageHandler handler) override;
  dht::OperationId do_read_changes(const dht::ChangeQuery& query, dht::ChangePageHandler handler) override;
  std::shared_ptr<dht::pubsub::Broker> do_broker() override;
  void do_cancel(dht::OperationId operation) override;
  void do_expect(std::span<const std::string_view> keys) override;

  std::string do_explain(std::error_code error) const override;
  /// Not the node's scheduler, which ends when the node restarts.
  dht::Scheduler* do_time_source() override;

  template <typename Handler, typename Begin>
  dht::OperationId forward(Handler handler, Begin begin);

  Gate<dht::Table> gate_;
  /// Each table counts its operations from 1. So the top byte of an id tells the table, and a late `cancel` hits no
  /// operation of the next one.
  dht::OperationId generation_ = 0;
  std::once_flag has_timers_;
  std::optional<dht::net::ThreadScheduler> timers_;
};

}  // namespace dhtd
