#include "lifecycle/stable_table.h"

#include <utility>

#include "base/handler_scope.h"
#include "pubsub/broker.h"

namespace dhtd {
namespace {

constexpr dht::OperationId kOneGeneration = dht::OperationId{1} << 56;

}  // namespace

void StableTable::attach(dht::Table& table) noexcept {
  generation_ += kOneGeneration;
  gate_.open(table);
}

template <typename Handler, typename Begin>
dht::OperationId StableTable::forward(Handler handler, Begin begin) {
  if (const auto table = gate_.enter()) {
    const dht::OperationId operation = begin(*table, std::move(handler));
    return operation == 0 ? 0 : generation_ + operation;
  }
  return dht::base::refuse(dht::Errc::stopped, std::move(handler));
}

dht::OperationId StableTable::do_get(std::string_view key, const dht::ReadOptions& options, dht::GetHandler handler) {
  return forward(std::move(handler), [&](Table& table, auto done) { return table.get(key, options, std::move(done)); });
}

dht::OperationId StableTable::do_write(const dht::WriteRequest& request, const dht::WriteOptions& options,
                                       dht::WriteHandler handler) {
  return forward(std::move(handler),
                 [&](Table& table, auto done) { return table.write(request, options, std::move(done)); });
}

dht::OperationId StableTable::do_transact(std::span<const dht::TransactionStep> steps,
                                          const dht::TransactionOptions& options, dht::TransactionHandler handler) {
  return forward(std::move(handler),
                 [&](Table& table, auto done) { return table.transact(steps, options, std::move(done)); });
}

dht::OperationId StableTable::do_list(dht::TableCursor from, const dht::ListOptions& options,
                                      dht::TablePageHandler handler) {
  return forward(std::move(handler),
                 [&](Table& table, auto done) { return table.list(from, options, std::move(done)); });
}

dht::OperationId StableTable::do_read_changes(const dht::ChangeQuery& query, dht::ChangePageHandler handler) {
  return forward(std::move(handler),
                 [&](Table& table, auto done) { return table.read_changes(query, std::move(done)); });
}

std::shared_ptr<dht::pubsub::Broker> StableTable::do_broker() {
  const auto table = gate_.enter();
  return table ? table->broker() : dht::pubsub::stopped_broker();
}

void StableTable::do_cancel(dht::OperationId operation) {
  const auto table = gate_.enter();
  if (table && operation - generation_ < kOneGeneration) table->cancel(operation - generation_);
}

std::string StableTable::do_explain(std::error_code error) const {
  const auto table = gate_.enter();
  if (table) return table->explain(error);
  if (gate_.is_inherited()) return dht::base::kInheritedText;
  return error == dht::Errc::stopped ? "the server does not run" : "";
}

dht::Scheduler* StableTable::do_time_source() {
  std::call_once(has_timers_, [this] { timers_.emplace(); });
  return &timers_->get();
}

void StableTable::do_expect(std::span<const std::string_view> keys) {
  if (const auto table = gate_.enter()) table->expect(keys);
}

}  // namespace dhtd
