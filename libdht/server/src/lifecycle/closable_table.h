// ClosableTable: the table that clients use. It refuses all operations when the server has stopped serving, because its
// node is then about to be destroyed.
//
// Thread rule: as in dht::Table.
#pragma once

#include <atomic>
#include <optional>
#include <span>
#include <string_view>

#include <dht/table_decorator.h>

#include "admin/service_state.h"
#include "lifecycle/closable_clock.h"

namespace dhtd {

class ClosableTable final : public dht::TableDecorator {
 public:
  /// `table` and `state` must outlive this object.
  ClosableTable(dht::Table& table, const SharedServiceState& state) : TableDecorator(table), state_(state) {
    if (dht::Scheduler* const clock = table.time_source()) clock_.emplace(*clock, state);
  }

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
  dht::Scheduler* do_time_source() override { return clock_ ? &*clock_ : nullptr; }
  void do_expect(std::span<const std::string_view> keys) override {
    if (!is_closed()) inner().expect(keys);
  }

  bool is_closed() const noexcept { return state_.load(std::memory_order_acquire) == ServiceState::left; }

  const SharedServiceState& state_;
  std::optional<ClosableClock> clock_;
};

}  // namespace dhtd
