#include "lifecycle/closable_table.h"

#include <memory>
#include <utility>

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

dht::OperationId ClosableTable::do_read_changes(const dht::ChangeQuery& query, dht::ChangePageHandler handler) {
  if (is_closed()) return dht::base::refuse(dht::Errc::stopped, std::move(handler));
  return inner().read_changes(query, std::move(handler));
}

std::shared_ptr<dht::pubsub::Broker> ClosableTable::do_broker() {
  return is_closed() ? dht::pubsub::stopped_broker() : inner().broker();
}

}  // namespace dhtd
