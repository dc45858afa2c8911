#include "lifecycle/closable_table.h"

#include <memory>
#include <utility>

#include "access/account.h"
#include "base/accounting/flow.h"
#include "base/handler_scope.h"
#include "pubsub/broker.h"

namespace dhtd {
namespace {

// The errors that replace a result from this node's own copy. A write may have changed this copy only, which is lost
// when the process ends.
constexpr dht::Errc kReadOwnCopy = dht::Errc::stopped;
constexpr dht::Errc kWroteOwnCopy = dht::Errc::outcome_unknown;

/// True for errors that depend on the entries. If the own copy gives such an error, the cluster may give a result.
bool depends_on_entries(std::error_code error) {
  return error == dht::Errc::precondition_failed || error == dht::Errc::unchanged ||
         error == dht::Errc::not_an_integer || error == dht::Errc::out_of_range || error == dht::Errc::wrong_type;
}

}  // namespace

void ClosableTable::note_cluster() { cluster_ = admin_.map()->cluster; }

bool ClosableTable::is_in_cluster() const {
  return has_left_ ? !has_left_() : admin_.map()->cluster == cluster_.load();
}

template <typename Result, typename Begin>
dht::OperationId ClosableTable::forward(dht::Function<void(std::error_code, Result)>&& handler, dht::Errc if_own_copy,
                                        Begin begin) {
  if (state() == ServiceState::serving && !has_left_) return begin(std::move(handler));
  if (state() == ServiceState::left || !is_in_cluster())
    return dht::base::refuse(dht::Errc::stopped, std::move(handler));
  const auto began_there = std::make_shared<std::atomic<bool>>(false);
  const auto operation = begin(
      [this, began_there, if_own_copy, handler = std::move(handler)](std::error_code error, Result result) mutable {
        const bool may_be_own_copy = !*began_there && !is_in_cluster();
        if (may_be_own_copy && !error) return handler(if_own_copy, {});
        if (may_be_own_copy && depends_on_entries(error)) return handler(dht::Errc::stopped, {});
        handler(error, std::move(result));
      });
  *began_there = is_in_cluster();
  return operation;
}

dht::OperationId ClosableTable::do_get(std::string_view key, const dht::ReadOptions& options, dht::GetHandler handler) {
  return forward(std::move(handler), kReadOwnCopy,
                 [&](dht::GetHandler&& done) { return inner().get(key, options, std::move(done)); });
}

dht::OperationId ClosableTable::do_write(const dht::WriteRequest& request, const dht::WriteOptions& options,
                                         dht::WriteHandler handler) {
  return forward(std::move(handler), kWroteOwnCopy,
                 [&](dht::WriteHandler&& done) { return inner().write(request, options, std::move(done)); });
}

dht::OperationId ClosableTable::do_transact(std::span<const dht::TransactionStep> steps,
                                            const dht::TransactionOptions& options, dht::TransactionHandler handler) {
  return forward(std::move(handler), kWroteOwnCopy,
                 [&](dht::TransactionHandler&& done) { return inner().transact(steps, options, std::move(done)); });
}

dht::OperationId ClosableTable::do_list(dht::TableCursor from, const dht::ListOptions& options,
                                        dht::TablePageHandler handler) {
  return forward(std::move(handler), kReadOwnCopy,
                 [&](dht::TablePageHandler&& done) { return inner().list(from, options, std::move(done)); });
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
  if (query.may_raise_protocol && !has_left_ && state() == ServiceState::serving) handler = audited(std::move(handler));
  return forward(std::move(handler), kReadOwnCopy,
                 [&](dht::ChangePageHandler&& done) { return inner().read_changes(query, std::move(done)); });
}

std::shared_ptr<dht::pubsub::Broker> ClosableTable::do_broker() {
  const bool is_open =
      (state() == ServiceState::serving && !has_left_) || (state() != ServiceState::left && is_in_cluster());
  return is_open ? inner().broker() : dht::pubsub::stopped_broker();
}

}  // namespace dhtd
