#include "lifecycle/closable_table.h"

#include <memory>
#include <utility>

#include "access/account.h"
#include "base/accounting/flow.h"
#include "base/handler_scope.h"
#include "pubsub/broker.h"

namespace dhtd {

dht::OperationId ClosableTable::do_get(std::string_view key, const dht::ReadOptions& options, dht::GetHandler handler) {
  if (is_closed()) return dht::base::refuse(dht::Errc::stopped, std::move(handler));
  return inner().get(key, options, std::move(handler));
}

dht::OperationId ClosableTable::do_write(const dht::WriteRequest& request, const dht::WriteOptions& options,
                                         dht::WriteHandler handler) {
  if (is_closed()) return dht::base::refuse(dht::Errc::stopped, std::move(handler));
  return inner().write(request, options, std::move(handler));
}

dht::OperationId ClosableTable::do_transact(std::span<const dht::TransactionStep> steps,
                                            const dht::TransactionOptions& options, dht::TransactionHandler handler) {
  if (is_closed()) return dht::base::refuse(dht::Errc::stopped, std::move(handler));
  return inner().transact(steps, options, std::move(handler));
}

dht::OperationId ClosableTable::do_list(dht::TableCursor from, const dht::ListOptions& options,
                                        dht::TablePageHandler handler) {
  if (is_closed()) return dht::base::refuse(dht::Errc::stopped, std::move(handler));
  return inner().list(from, options, std::move(handler));
}

/// The first watch raises the protocol, which is an action on the cluster.
dht::ChangePageHandler ClosableTable::audited(dht::ChangePageHandler handler) const {
  const dht::base::Flow* const flow = dht::base::Flow::current();
  if (flow == nullptr || admin_.map()->least_protocol >= dht::kWatchProtocol) return handler;
  return [&account = *static_cast<const access::Account*>(flow->tenant), address = flow->address,
          handler = std::move(handler)](std::error_code error, dht::ChangePage page) mutable {
    if (!error)
      account.audit().log_result(
          access::AuditLog::subject_of("raise-protocol (by a watch)", account.client_name(address)));
    handler(error, std::move(page));
  };
}

dht::OperationId ClosableTable::do_read_changes(const dht::ChangeQuery& query, dht::ChangePageHandler handler) {
  if (is_closed()) return dht::base::refuse(dht::Errc::stopped, std::move(handler));
  if (query.may_raise_protocol) handler = audited(std::move(handler));
  return inner().read_changes(query, std::move(handler));
}

std::shared_ptr<dht::pubsub::Broker> ClosableTable::do_broker() {
  return is_closed() ? dht::pubsub::stopped_broker() : inner().broker();
}

}  // namespace dhtd
