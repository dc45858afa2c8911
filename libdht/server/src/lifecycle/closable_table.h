// ClosableTable: the table that clients use. If this node leaves its cluster in order to stop, the table then
// refuses all operations.
//
// After the leave the node still has a copy of its entries, but loses this copy when the process ends. Clients must not
// use this copy: a read could return an old value, and a write would be lost. A request always runs in the cluster in
// which it began. So while the node is leaving, a result counts only if the request certainly began in the cluster that
// the node leaves.
//
// Thread rule: as in dht::Table.
#pragma once

#include <atomic>
#include <functional>
#include <span>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/error.h>
#include <dht/function.h>
#include <dht/table_decorator.h>

#include "admin/cluster_admin.h"
#include "admin/service_state.h"

namespace dhtd {

class ClosableTable final : public dht::TableDecorator {
 public:
  /// `table`, `admin` and `state` must outlive this object. With `has_left` (dht::Node::has_left) the table also
  /// refuses the copy of a node that goes on running after a leave.
  ClosableTable(dht::Table& table, const ClusterAdmin& admin, const SharedServiceState& state,
                std::function<bool()> has_left = {}) noexcept
      : TableDecorator(table), admin_(admin), state_(state), has_left_(std::move(has_left)) {}

  /// Notes which cluster the node leaves. Call this just before the node begins to leave, while `state` is still
  /// `serving`.
  void note_cluster();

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
  void do_expect(std::span<const std::string_view> keys) override {
    if (state() != ServiceState::left) inner().expect(keys);
  }

  /// Calls `begin` with a handler, unless the operation must be refused. If the result may come from this node's own
  /// copy, `handler` gets the error `if_own_copy` instead.
  template <typename Result, typename Begin>
  dht::OperationId forward(dht::Function<void(std::error_code, Result)>&& handler, dht::Errc if_own_copy, Begin begin);

  ServiceState state() const noexcept { return state_.load(std::memory_order_acquire); }
  bool is_in_cluster() const;
  dht::ChangePageHandler audited(dht::ChangePageHandler handler) const;

  const ClusterAdmin& admin_;
  const SharedServiceState& state_;
  const std::function<bool()> has_left_;
  std::atomic<dht::ClusterId> cluster_{};  ///< the cluster that the node leaves
};

}  // namespace dhtd
